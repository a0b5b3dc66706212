// Package urlauth finds what an IMAP URL names, and answers the commands of URLAUTH (RFC 4467).
//
// Whoever has a URL that an account has authorised reads what it names, with the rights that the
// account has at that moment. The token is made from the URL and a key that each account has for
// each mailbox; replacing or removing the key ends all of its URLs (RESETKEY), and so does deleting
// the mailbox. A URL also ends at its EXPIRE time. Its host name is not compared with ours.
//
// The token is an HMAC of the URL as it stands, and the keys are in the table url_key, from feature
// level 5. An inaccessible URL yields NIL after the same amount of work, so timing reveals nothing.
// URLs for submission servers (submit+) are read by the accounts that 'trivet imap submitter' names.
package urlauth
