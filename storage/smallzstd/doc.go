// Package smallzstd compresses texts of a few KiB into ordinary zstd frames (RFC 8878).
//
// The library's fastest encoder has a table of 256 KiB, which is never in the processor's cache
// when the next message comes, and builds three entropy tables for each frame. Here the table has
// 8 KiB, and sequences have the format's predefined codes. Huffman coding and all reading are the
// library's. The package imports nothing of ours.
package smallzstd
