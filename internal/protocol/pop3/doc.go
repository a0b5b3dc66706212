// Package pop3 serves an account's inbox by POP3 (RFC 1939), with CAPA and response codes (RFC
// 2449, RFC 3206), STLS (RFC 2595) and SASL (RFC 5034).
//
// A session works on the list of messages that the inbox had at login. It takes no lock, so other
// sessions and IMAP clients go on, and a message that they have removed gets -ERR. DELE only marks
// a message in the session; QUIT removes all marked messages in one command.
package pop3
