// Package crypt encrypts the files that a node writes. After [Use], the functions that resemble
// those of package os create encrypted files; before it they return an ordinary *os.File.
//
// The key belongs to the process and not to a directory, so that no symbolic link or temporary
// directory leads to a plain file. See ../../feature/encryption/DESIGN.md for the format.
package crypt
