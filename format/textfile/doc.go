// Package textfile turns the bytes of a file that a person has saved into text. Such a file is UTF-8, with or
// without a byte order mark, or UTF-16 with its mark. Any other file is ambiguous, and fails with an [Error] unless
// the user names its charset. Nothing is detected.
//
// A named charset applies only to a file that has no mark and is not UTF-8 as a whole. So the option in a script
// does not spoil next month's file, which may be UTF-8.
//
// [NewReader] reads a stream, and [Convert] a file in memory. [Decode] and [DecodeSecret] are for files whose
// charset nobody can name, such as settings. A format whose parts declare their own charset reads [Unchecked] bytes,
// and gives the other parts to a [Survey].
package textfile
