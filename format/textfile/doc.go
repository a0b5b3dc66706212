// Package textfile normalises text saved by editors and spreadsheets: it handles byte order marks,
// UTF-16 and CR line endings. It reads streams and accesses neither the file system nor stored
// state.
package textfile
