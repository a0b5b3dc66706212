// Package restore holds the types by which the restores of node/backups work with other parts: the
// request that hands a site's deployment to the node, and the console's copies of databases.
package restore
