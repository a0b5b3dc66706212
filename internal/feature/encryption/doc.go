// Package encryption manages the keys with which a node encrypts its files, and converts the files of
// a stopped node. A master key from outside the data directory wraps the data key, which package crypt
// uses. Package part has the findings of doctor, and cmd the command line. See DESIGN.md.
package encryption
