// Package mailfile reads other programs' mail files: mboxes ([Split]), single-message files
// ([ReadSingle], [Decompress]), and the flags and labels stored in them ([Meta]). It reads streams
// and accesses neither the file system nor stored state.
package mailfile
