// Package archive serves the page on which auditors search and download archived mail. The store,
// not this package, checks the role and logs each access.
package archive
