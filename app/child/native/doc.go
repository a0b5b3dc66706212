// Package native implements the parts of the web APIs that use Go libraries: URLs, character sets,
// MIME, compression and cryptography. Its functions are stateless, run inside the sandbox and count
// against the application's CPU time.
//
// The only Trivet package that it imports is storage/message.
package native
