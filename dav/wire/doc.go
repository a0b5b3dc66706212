// Package wire reads and writes WebDAV XML. Names in known namespaces have fixed prefixes, such as
// "D:href", in both directions. Other names have the form "{namespace}name". The package imports no
// other Trivet package.
package wire
