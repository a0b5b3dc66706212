// Package webpush sends Web Push messages (RFC 8030), encrypted for the browser (RFC 8291) and
// authenticated with the server's key (VAPID, RFC 8292).
//
// It keeps no state and never retries.
package webpush
