// Package pdf renders a page of an untrusted PDF file as an image, and extracts its text.
//
// It uses PDFium compiled to WebAssembly. Each page gets a fresh instance without file or network
// access, and with limited memory and time. One instance runs at a time.
package pdf
