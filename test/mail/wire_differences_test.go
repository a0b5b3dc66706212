package mail

import "strings"

// wireDifference is an intended difference from Postfix 3.7 or Dovecot 2.3. A reason that begins with
// "released" is a promise: no capability disappears, and a refusal keeps its codes.
type wireDifference struct {
	steps  string // a regular expression for "PROTOCOL: STEP"
	differ string // features that only Trivet has (+), or only the peer (-)
	reason string
}

func (d wireDifference) features() []string { return strings.Fields(d.differ) }

const imapBeforeLogin, imapAfterLogin = "imap: (greeting|CAPABILITY)( before TLS)?", "imap: (login|CAPABILITY after login)"

var wireDifferences = []wireDifference{
	{"(smtp|submission): EHLO.*", "+LIMITS", "RFC 9422 tells senders how many recipients fit"},
	{"(smtp|submission): EHLO.*", "-VRFY -ETRN", "Trivet confirms no address, and no client may start its queue"},
	{"smtp: EHLO.*", "-DSN", "Trivet sends no notices of success for other servers' mail"},
	{"smtp: AUTH", "+502_5.5.1 -503_5.5.1", "released; RFC 5321 has 502 for a command that is not offered"},
	{"smtp: foreign recipient", "+550_5.7.1 -554_5.7.1", "released; RFC 5321 section 3.6.2 asks for 550"},

	{"submission: EHLO( after login)?", "+AUTH=SCRAM-SHA-256-PLUS +AUTH=SCRAM-SHA-256", "released; Dovecot offers SCRAM only if told to"},
	{"submission: EHLO( after login)?", "+AUTH#2 +AUTH#2=SCRAM-SHA-256 +AUTH#2=PLAIN +AUTH#2=LOGIN",
		"mutt reads the last AUTH line, and cancels the login if that has -PLUS; clients that are set to -PLUS need it listed"},
	{"submission: EHLO( after login)?", "+REQUIRETLS", "Postfix 3.7 lacks RFC 8689"},
	{"submission: AUTH before TLS", "+538_5.7.11 -530_5.7.0", "released; RFC 4954 section 6 has 538"},
	{"submission: MAIL before login", "+530_5.7.0 -554_5.7.1", "released; RFC 4954 section 6 has 530"},
	{"submission: unknown mechanism", "+504_5.5.4 -535_5.7.8", "released; RFC 4954 section 4 has 504"},

	{imapBeforeLogin, "+AUTH=SCRAM-SHA-256-PLUS +AUTH=SCRAM-SHA-256", "released; Dovecot offers SCRAM only if told to"},
	{imapBeforeLogin, "-AUTH=LOGIN", "clients use the LOGIN command; Dovecot has the mechanism here only for Postfix's sake"},
	{imapBeforeLogin + "|" + imapAfterLogin, "+IMAP4rev2", "released; a client must enable it"},
	{imapBeforeLogin + "|" + imapAfterLogin, "-LOGIN-REFERRALS", "every node serves every account"},
	{imapAfterLogin, "+UIDONLY +SPECIAL-USE +CREATE-SPECIAL-USE +PARTIAL +CONTEXT=SORT +MULTISEARCH +INPROGRESS +REPLACE " +
		"+COMPRESS=DEFLATE +UNAUTHENTICATE +QUOTA +QUOTA=RES-STORAGE +QUOTA=RES-MESSAGE +ACL +RIGHTS=ektx +METADATA " +
		"+LIST-MYRIGHTS +LIST-METADATA +OBJECTID +UTF8=ACCEPT +APPENDLIMIT +URLAUTH",
		"released extensions that Dovecot 2.3 lacks, or has only with a plug-in or a setting"},
	{imapAfterLogin, "-THREAD=REFS -SNIPPET=FUZZY -PREVIEW=FUZZY", "drafts; Trivet has THREAD=REFERENCES and PREVIEW"},
	{imapAfterLogin, "-URL-PARTIAL -I18NLEVEL=1", "Trivet does not promise these optional extensions"},
	{"imap: login", "+a_OK_CAPABILITY -*_CAPABILITY -a_OK", "Dovecot also uses the response code, unless the client has sent CAPABILITY"},
	{"imap: LOGIN before TLS", "-*_BAD_ALERT", "RFC 9051 tells clients to ignore an alert without TLS; both say PRIVACYREQUIRED"},
	{"imap: NAMESPACE", `+*_NAMESPACE_((""_"/"))_(("Other_Users/"_"/"))_NIL -*_NAMESPACE_((""_"/"))_NIL_NIL`, "Dovecot shares folders only if told to"},
	{"imap: CREATE", "+a_OK_MAILBOXID -a_OK", "OBJECTID demands it"},
	{"imap: SELECT", "+*_OK_MAILBOXID +*_OK_HIGHESTMODSEQ", "OBJECTID and CONDSTORE demand them"},
	{"imap: SELECT", `+*_FLAGS_(\Answered_\Flagged_\Deleted_\Seen_\Draft_$Forwarded_$Junk_$MDNSent_$NotJunk_$Phishing) ` +
		`-*_FLAGS_(\Answered_\Flagged_\Deleted_\Seen_\Draft)`, "the keywords of RFC 9051 section 2.3.2; Dovecot lists one once it is used"},
	{"imap: unknown mailbox", "+a_NO_NONEXISTENT -a_NO", "released; RFC 5530 has this code"},
	{"imap: EXPUNGE", "-*_0_RECENT", "RECENT is due only when messages arrive (RFC 3501 section 7.3.2)"},
	{"imap: FETCH of the date", `+*_1_FETCH_(INTERNALDATE_"_4-Nov-2026_01:00:00_+0000") -*_1_FETCH_(INTERNALDATE_"04-Nov-2026_01:00:00_+0000")`,
		"Cyrus pads the day with a space too, the RFC has both forms, and each release's transcripts record this one"},

	{"pop3: CAPA.*", "+SASL=SCRAM-SHA-256-PLUS +SASL=SCRAM-SHA-256", "released; Dovecot offers SCRAM only if told to"},
	{"pop3: CAPA before TLS", "-SASL", "no mechanism is offered; Dovecot sends an empty list"},
	{"pop3: CAPA after login", "+SASL +SASL=PLAIN +SASL=LOGIN +USER", "released; RFC 2449 section 5 demands them in both states"},

	{"sieve: (greeting|CAPABILITY).*", "+SASL=SCRAM-SHA-256-PLUS +SASL=SCRAM-SHA-256", "released; Dovecot offers SCRAM only if told to"},
	{"sieve: (greeting|CAPABILITY).*", `+"UNAUTHENTICATE"`, "released; Dovecot lacks this command of RFC 5804"},
	{"sieve: (greeting( before TLS)?|CAPABILITY)", "+MAXREDIRECTS", "released; the limit is the same for all accounts"},
	{"sieve: CAPABILITY after login", "+SASL +SASL=PLAIN +SASL=LOGIN +OWNER", "released; RFC 5804 section 1.7 has them"},
	{"sieve: AUTHENTICATE before TLS", "+NO_(ENCRYPT-NEEDED) -NO", "released; RFC 5804 section 1.3 has this code"},
}
