package config

import (
	"crypto/rand"
	"encoding/hex"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"trivet/auth"
	"trivet/egress"
	"trivet/imap"
	"trivet/internal/base/timing"
	"trivet/internal/feature/encryption"
	"trivet/pgwire"
	"trivet/raft"
	"trivet/smtp"
	"trivet/storage"
)

// Settings holds the configuration of one node; all other configuration is replicated state. Each
// setting is a key of node.toml and a flag of the same name.
type Settings struct {
	Node            Text
	Hostname        Text
	ClusterAddress  Text
	Listen          ListenMap
	ProxyProtocol   egress.Networks
	VirtualAddress  egress.Networks
	TLSCert         Text
	TLSKey          Text
	LogLevel        Level
	LogFormat       Format
	DiskReserve     Size
	ShutdownTimeout Duration
	LogKeep         Size
	LogSnapshot     Size
	PackSize        Size
	Housekeeping    Duration
	EmptyTrashAfter Duration
	QuotaNotice     Toggle
	MaskedAddresses Number
	SendmailOutside Text
	LoginDomain     Text
	HideSCRAM       Toggle
	CRAMNetworks    egress.Networks
	ScrubHours      Hours
	Heartbeat       Duration
	DiskTimeout     Duration

	EncryptionKeyFile    string
	EncryptionKeyCommand string

	Resolver          Text
	ResolverValidates Toggle
	EgressAllow       egress.Networks
	Monitor           Toggle

	MaxMessageSize            Size
	MaxRecipients             Number
	SMTPConnections           Number
	SMTPConnectionsPerAddress Number
	SMTPErrors                Number
	SMTPRefusedRecipients     Number
	SubmissionMessages        Number
	SubmissionOrigin          Toggle
	SubmissionRecipients      Number
	IMAPConnections           Number
	IMAPConnectionsPerAddress Number
	IMAPFailedLogins          Number
	IMAPMessageLimit          Number
	SQLConnections            Number
	SQLConnectionsPerAccount  Number
	SQLStatementTime          Duration
	SQLWriteTime              Duration
	SQLTransactionTime        Duration
	SQLIdleTime               Duration
	SQLResultSize             Size
	SQLEffectSize             Size
	SQLLargeTransactions      Toggle
	sqlGiven                  givenLimits
	policyGiven               givenPolicies

	Queue QueueSettings

	GreetingDelay  Duration
	ConnectionRate Number
	CommandRate    Number
	Tarpit         Duration
	BanOffences    Number
	BanTime        Duration

	LoginThrottle        Toggle
	LoginFailures        Number
	LoginFailuresNetwork Number
	LoginLockout         Duration
	MaxIsolation         Duration
	RequestMemory        Size

	// fromVariables has the keys that variables set, each with its value in a prepared node.toml or nil.
	fromVariables map[string]any
}

// Defaults and bounds that no other package defines.
const (
	DefaultDiskReserve = 2 * raft.DefaultSegmentBytes
	// defaultGreetingDelay is long enough to catch clients that talk before the SMTP greeting.
	defaultGreetingDelay = time.Second

	defaultShutdownTimeout = 10 * time.Second
	// defaultHousekeeping is how often the leader deletes expired and unreferenced data.
	defaultHousekeeping = time.Minute
	// leastDiskTimeout is longer than a healthy disk takes for a write.
	leastDiskTimeout = time.Second
	// Bounds of the election timeout.
	leastHeartbeat = 50 * time.Millisecond
	mostHeartbeat  = 10 * time.Second
)

// Default returns the default settings, which listen on the standard ports of all interfaces.
func Default() Settings {
	limits, guard := smtp.DefaultLimits(), auth.DefaultGuard()
	return Settings{
		Listen: ListenMap{
			ListenSMTP:        ":25",
			ListenSubmission:  ":587",
			ListenSubmissions: ":465",
			ListenIMAP:        ":143",
			ListenIMAPS:       ":993",
			ListenHTTP:        ":80",
			ListenHTTPS:       ":443",
		},
		LogLevel:        "info",
		LogFormat:       "text",
		DiskReserve:     DefaultDiskReserve,
		ShutdownTimeout: Duration(defaultShutdownTimeout),
		LogKeep:         raft.DefaultLogBytes,
		LogSnapshot:     raft.DefaultSnapshotBytes,
		PackSize:        storage.DefaultPackBytes,
		Housekeeping:    Duration(defaultHousekeeping),
		QuotaNotice:     true,
		HideSCRAM:       true,
		SendmailOutside: "none",
		ScrubHours:      Hours{From: 3, To: 5},
		Heartbeat:       Duration(timing.DefaultHeartbeat),
		DiskTimeout:     Duration(raft.DefaultDiskTimeout),

		MaxMessageSize:            Size(limits.MaxMessageBytes),
		MaxRecipients:             Number(limits.MaxRecipients),
		SMTPConnections:           Number(limits.MaxConnections),
		SMTPConnectionsPerAddress: Number(limits.MaxConnectionsPerAddress),
		SMTPErrors:                Number(limits.MaxErrors),
		SMTPRefusedRecipients:     Number(limits.MaxRefusedRecipients),
		SubmissionMessages:        defaultSubmissionMessages,
		SubmissionRecipients:      defaultSubmissionRecipients,
		IMAPConnections:           imap.DefaultConnections,
		IMAPConnectionsPerAddress: imap.DefaultConnectionsPerAddress,
		IMAPFailedLogins:          imap.DefaultAuthFailures,
		SQLConnections:            pgwire.MaxConnections,
		SQLConnectionsPerAccount:  pgwire.MaxPerUser,
		SQLStatementTime:          Duration(storage.DefaultSQLLimits().ReadTime),
		SQLWriteTime:              Duration(storage.DefaultSQLLimits().WriteTime),
		SQLTransactionTime:        Duration(storage.DefaultSQLLimits().TransactionTime),
		SQLLargeTransactions:      true,
		SQLIdleTime:               Duration(storage.DefaultSQLLimits().IdleTime),
		SQLResultSize:             Size(storage.DefaultSQLLimits().ResultBytes),
		SQLEffectSize:             Size(storage.DefaultSQLLimits().EffectBytes),

		Queue: defaultQueueSettings(),

		GreetingDelay:  Duration(defaultGreetingDelay),
		ConnectionRate: Number(guard.Connections),
		CommandRate:    Number(guard.Commands),
		Tarpit:         Duration(guard.MaxDelay),
		BanOffences:    Number(guard.Offences),
		BanTime:        Duration(guard.BanTime),

		LoginThrottle:        true,
		LoginFailures:        auth.DefaultAccountFailures,
		LoginFailuresNetwork: auth.DefaultNetworkFailures,
		LoginLockout:         Duration(auth.DefaultMaxDelay),
		MaxIsolation:         Duration(5 * time.Minute),
		RequestMemory:        256 << 20,
	}
}

// Key is one setting.
type Key struct {
	Name, Usage string
	Value       pflag.Value
}

const (
	KeyNode    = "node"
	KeyListen  = "listen"
	keyMonitor = "monitor"
)

// Keys returns all settings, in the order of the reference. Their values point into s.
func (s *Settings) Keys() []Key {
	return append([]Key{
		{KeyNode, "name of this node in its cluster; fixed by setup", &s.Node},
		{"hostname", "host name in SMTP greetings, Received fields and DNS records", hostname{&s.Hostname}},
		{"cluster-address", "HOST or HOST:PORT at which the other nodes reach this one",
			&s.ClusterAddress},
		{KeyListen, "listeners to open: smtp, submission, submissions, imap, imaps, http, https, " +
			"sql, cluster, proxy, proxy-tls, pop3, pop3s, sieve; a name left out is not opened, " +
			"port 0 picks a free one", &s.Listen},
		{"proxy-protocol", "addresses or networks of load balancers, separated by commas; " +
			"they must send a PROXY header, and nobody else may", &s.ProxyProtocol},
		{"virtual-address", "addresses that move between the nodes, and so are left out of " +
			"this node's DNS records", &s.VirtualAddress},
		{"tls-cert", "PEM file of a certificate and its chain, read again when it changes; " +
			"without it the cluster's own", &s.TLSCert},
		{"tls-key", "PEM file of the certificate's key", &s.TLSKey},
		{encryption.KeyFileSetting, "file with the master key that encrypts this node's files; " +
			"see 'trivet encryption'", freeText{&s.EncryptionKeyFile, "FILE"}},
		{encryption.KeyCommandSetting, "shell command that prints the master key, in place of a file",
			freeText{&s.EncryptionKeyCommand, "COMMAND"}},
		{"log-level", "minimum log level: debug, info, warn or error", &s.LogLevel},
		{"log-format", "text or json", &s.LogFormat},
		{"disk-reserve", "free disk space below which nothing is accepted; 0: no reserve",
			&s.DiskReserve},
		{"shutdown-timeout", "how long sessions may go on after a signal to stop",
			&s.ShutdownTimeout},
		{"log-keep",
			"amount of Raft log kept after a snapshot, for followers that are behind",
			&s.LogKeep},
		{"log-snapshot",
			"growth of the Raft log at which the state is made durable and the log truncated",
			&s.LogSnapshot},
		{"pack-size", "size at which a file of message bodies is sealed and the next one begun",
			&s.PackSize},
		{"housekeeping", "how often the leader deletes expired and unreferenced data", &s.Housekeeping},
		{"empty-trash-after", "delete messages that have been in Trash or Junk for this long; 0: never",
			policy(&s.EmptyTrashAfter, &s.policyGiven.trash)},
		{"quota-notice", "mail users whose mailbox is nine tenths full: on or off",
			policy(&s.QuotaNotice, &s.policyGiven.quotaNotice)},
		{"masked-addresses", "how many masked addresses each user may have; 0: none can be made",
			policy(&s.MaskedAddresses, &s.policyGiven.masks)},
		{"sendmail-outside", "Unix users who may write to other mail systems with sendmail, separated by commas, or none",
			policy(&s.SendmailOutside, &s.policyGiven.sendmail)},
		{"login-domain", "domain of the users who log in without one",
			policy(&s.LoginDomain, &s.policyGiven.loginDomain)},
		{"hide-scram", "offer mail clients no SCRAM while accounts have imported password hashes: on or off",
			policy(&s.HideSCRAM, &s.policyGiven.hideSCRAM)},
		{"cram-md5-networks", "networks of the accounts with CRAM-MD5 that have none of their own, separated by commas",
			policy(&s.CRAMNetworks, &s.policyGiven.cram)},
		{"scrub-hours", "local hours in which the node may rewrite its files after an erasure",
			&s.ScrubHours},
		{"heartbeat", "how long a node waits for its leader before it stands for election, " +
			"50ms to 10s; the same on all nodes", &s.Heartbeat},
		{"disk-timeout",
			"how long a write may hang before the node steps down as leader",
			&s.DiskTimeout},
		{"resolver",
			"DNS server to ask, as IP or IP:PORT; off: none; demo: only the demo's names; default: the system's",
			&s.Resolver},
		{"resolver-validates",
			"trust that the DNS server validates DNSSEC although it is not on loopback: on or off",
			&s.ResolverValidates},
		{"egress-allow", "private networks that URLs given by users may reach, separated by commas",
			&s.EgressAllow},
		{keyMonitor, "report only: check SPF, DKIM, DMARC and spam without enforcing: on or off",
			&s.Monitor},
		{"max-message-size", "largest message accepted by SMTP and IMAP",
			policy(&s.MaxMessageSize, &s.policyGiven.size)},
		{"max-recipients", "maximum recipients per SMTP transaction; 0: unlimited",
			&s.MaxRecipients},
		{"smtp-connections", "maximum concurrent SMTP connections; 0: unlimited", &s.SMTPConnections},
		{"smtp-connections-per-address",
			"maximum concurrent SMTP connections from one address; 0: unlimited",
			&s.SMTPConnectionsPerAddress},
		{"smtp-errors", "maximum bad commands per SMTP session; 0: unlimited", &s.SMTPErrors},
		{"smtp-refused-recipients", "maximum unknown recipients per SMTP session; 0: unlimited",
			&s.SMTPRefusedRecipients},
		{"submission-messages", "maximum messages per account and hour; 0: unlimited",
			policy(&s.SubmissionMessages, &s.policyGiven.messages)},
		{"submission-recipients", "maximum recipients per account and hour; 0: unlimited",
			policy(&s.SubmissionRecipients, &s.policyGiven.recipients)},
		{"submission-origin", "tell recipients the address and the name of the computer that a " +
			"user sends from: on or off",
			policy(&s.SubmissionOrigin, &s.policyGiven.origin)},
		{"imap-connections", "maximum concurrent connections of IMAP, POP3 and ManageSieve each; " +
			"0: unlimited", &s.IMAPConnections},
		{"imap-connections-per-address",
			"like imap-connections, from one address; 0: unlimited",
			&s.IMAPConnectionsPerAddress},
		{"imap-failed-logins",
			"failed logins after which an IMAP, POP3 or ManageSieve connection is closed; " +
				"0: unlimited",
			&s.IMAPFailedLogins},
		{"imap-message-limit", "maximum messages per IMAP command, at least 1000; 0: " +
			"unlimited; the same on all nodes", &s.IMAPMessageLimit},
		{"sql-connections", "maximum concurrent SQL connections; 0: unlimited", &s.SQLConnections},
		{"sql-connections-per-account", "maximum SQL connections per account; 0: unlimited",
			&s.SQLConnectionsPerAccount},
		{"sql-statement-time", "time limit of an SQL statement, including sending its rows" + soft,
			tracked{&s.SQLStatementTime, &s.sqlGiven.statementTime}},
		{"sql-write-time", "time limit of an SQL statement that writes outside of a " +
			"transaction" + soft, tracked{&s.SQLWriteTime, &s.sqlGiven.writeTime}},
		{"sql-transaction-time", "longest time from BEGIN to COMMIT" + soft,
			tracked{&s.SQLTransactionTime, &s.sqlGiven.transactionTime}},
		{"sql-idle-time", "longest time between two statements of a transaction", &s.SQLIdleTime},
		{"sql-result-size", "largest result of an SQL statement", &s.SQLResultSize},
		{"sql-effect-size", "maximum size of the 4 KiB pages that an SQL transaction changes" + soft,
			tracked{&s.SQLEffectSize, &s.sqlGiven.effectSize}},
		{"sql-large-transactions", "let SQL writes exceed the default limits of size and time; limits that are set still hold",
			&s.SQLLargeTransactions},
		{"greeting-delay", "how long a remote SMTP client must be silent before it is " +
			"greeted; 0: no delay", &s.GreetingDelay},
		{"connection-rate", "maximum connections per network and minute, across the mail " +
			"protocols; 0: unlimited", &s.ConnectionRate},
		{"command-rate",
			"SMTP commands from one network in a minute before they are slowed down; 0: unlimited",
			&s.CommandRate},
		{"tarpit", "maximum reply delay for clients that guess addresses; 0: no delay",
			&s.Tarpit},
		{"ban-offences",
			"offences of a network in an hour after which it is banned; 0: nobody is banned",
			&s.BanOffences},
		{"ban-time", "how long a network is banned; 0: not at all", &s.BanTime},
		{"login-throttle", "throttle failed logins: on or off", &s.LoginThrottle},
		{"login-failures",
			"failed logins of an account from one network before they are slowed down",
			&s.LoginFailures},
		{"login-failures-per-network",
			"failed logins from one network, over all accounts, before they are slowed down",
			&s.LoginFailuresNetwork},
		{"login-lockout", "longest time for which logins are refused after failed ones",
			&s.LoginLockout},
		{"max-isolation", "how long a node without a majority keeps connections open and accepts " +
			"logins; 0: for ever", &s.MaxIsolation},
		{"request-memory", "memory that requests for mail, calendars and contacts share; 0: no limit", &s.RequestMemory},
	}, s.Queue.keys()...)
}

// AddFlags adds a flag for each setting except those named in without. The returned function loads
// the settings: the defaults, overridden by the file if it exists, then by the flags given.
func AddFlags(
	flags *pflag.FlagSet, defaults Settings, without ...string,
) func(file string) (Settings, error) {
	flags.SortFlags = false
	shown := defaults
	for _, k := range shown.Keys() {
		if !slices.Contains(without, k.Name) {
			flags.Var(k.Value, k.Name, k.Usage)
			if k.Name == keyMonitor {
				flags.Lookup(k.Name).NoOptDefVal = "on" // --monitor alone switches it on
			}
		}
	}
	return func(file string) (Settings, error) {
		s := defaults
		if err := s.ReadFile(file); err != nil {
			return s, err
		}
		if err := s.Override(flags); err != nil {
			return s, err
		}
		return s, s.Check()
	}
}

// Override applies the flags that were given.
func (s *Settings) Override(flags *pflag.FlagSet) error {
	if flags.Changed(encryption.KeyFileSetting) || flags.Changed(encryption.KeyCommandSetting) {
		s.EncryptionKeyFile, s.EncryptionKeyCommand = "", "" // either flag replaces both
	}
	for _, k := range s.Keys() {
		if flag := flags.Lookup(k.Name); flag != nil && flag.Changed {
			if err := k.Value.Set(flag.Value.String()); err != nil {
				return Usagef("--%s: %w", k.Name, err)
			}
			if !isFromVariable(flag) {
				delete(s.fromVariables, k.Name)
			}
		}
	}
	return nil
}

// Check returns a usage error if a setting is out of range or settings contradict each other.
func (s *Settings) Check() error {
	if s.MaxMessageSize == 0 {
		return Usagef("max-message-size must be at least 1")
	}
	if _, err := storage.CanonicalDomain(string(s.LoginDomain)); s.LoginDomain != "" && err != nil {
		return Usagef("login-domain must be a domain, such as example.org")
	}
	if n := s.IMAPMessageLimit; n != 0 && (n < imap.LeastMessageLimit ||
		int64(n) > math.MaxUint32) {
		return Usagef("imap-message-limit must be 0, or from %d to %d", imap.LeastMessageLimit,
			uint32(math.MaxUint32))
	}
	if s.Resolver != "" {
		if _, err := s.dnsServers(); err != nil {
			return Usagef("resolver: %w", err)
		}
	}
	if (s.TLSCert == "") != (s.TLSKey == "") {
		return Usagef("tls-cert and tls-key must be set together")
	}
	if s.LogKeep == 0 || s.LogSnapshot == 0 || s.PackSize == 0 || s.Housekeeping == 0 {
		return Usagef("log-keep, log-snapshot, pack-size and housekeeping must be more than 0")
	}
	if time.Duration(s.DiskTimeout) < leastDiskTimeout {
		return Usagef("disk-timeout must be at least %v", leastDiskTimeout)
	}
	if h := time.Duration(s.Heartbeat); h < leastHeartbeat || h > mostHeartbeat {
		return Usagef("heartbeat must be from %v to %v", leastHeartbeat, mostHeartbeat)
	}
	return s.Queue.check()
}

// Demonstrates reports whether the node is a demo, that is, whether its host name is under
// [DemoDomain].
func (s Settings) Demonstrates() bool {
	return strings.HasSuffix(string(s.Hostname), "."+DemoDomain)
}

// NewNodeID returns a random node name.
func NewNodeID() Text {
	var random [4]byte
	rand.Read(random[:]) // never fails, see crypto/rand
	return Text("n-" + hex.EncodeToString(random[:]))
}

// DemoDomain is the demo's domain. It is reserved, so it cannot exist in the public DNS (RFC 2606).
const DemoDomain = "demo.example"

// DrainTime is how long a stopping node serves as usual before ShutdownTimeout begins: once for
// load balancers to notice, and once after it has handed its ports over.
func (s Settings) DrainTime() time.Duration { return time.Duration(s.ShutdownTimeout) / 4 }
