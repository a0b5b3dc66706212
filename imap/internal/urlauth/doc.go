// Package urlauth finds what an IMAP URL names, and answers the commands of URLAUTH (RFC 4467).
//
// Whoever has a URL that an account has authorised reads what it names, with the rights that the
// account has at that moment. The token is made from the URL and a key that each account has for
// each mailbox; replacing or removing the key ends all of its URLs (RESETKEY), and so does deleting
// the mailbox. A URL also ends at its EXPIRE time. Its host name is not compared with ours.
package urlauth
