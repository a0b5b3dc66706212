// Package smallzstd compresses inputs of a few KiB into standard zstd frames (RFC 8878).
//
// The zstd library's fastest encoder has a 256 KiB hash table, which has left the CPU cache by the
// time the next message arrives, and it builds three entropy tables per frame. This encoder has an
// 8 KiB table and uses the format's predefined codes for sequences. The library still does the
// Huffman coding and all decompression.
//
// This halves the time to compress up to 8 KiB. On SpamAssassin's corpus the frames are 3 % longer
// than the library's. The library's converter from Snappy is no substitute: it writes an empty block
// for incompressible input.
package smallzstd
