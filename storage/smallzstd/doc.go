// Package smallzstd compresses inputs of a few KiB into standard zstd frames (RFC 8878).
//
// The zstd library's fastest encoder has a 256 KiB hash table, which has left the CPU cache by the
// time the next message arrives, and it builds three entropy tables per frame. This encoder has an
// 8 KiB table and uses the format's predefined codes for sequences. The library still does the
// Huffman coding and all decompression.
package smallzstd
