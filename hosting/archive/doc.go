// Package archive reads the ZIP file in which a site is uploaded, and packs a folder into one.
//
// Archives are untrusted: one bad entry, which the error names, rejects the whole archive, and
// nothing is repaired. Nothing is unpacked to disk. The package imports no other Trivet package.
package archive
