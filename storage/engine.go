package storage

import (
	"context"
	"io"

	"trivet/storage/engine"
	"trivet/storage/message"
)

// Core is the subset of [engine.Engine] used outside storage. The methods are documented there.
type Core interface {
	Attach(log Log)
	Machine() *Machine
	Close() error
	AwaitRestart(ctx context.Context) error

	Prepare(ctx context.Context, r io.Reader) (*Content, error)
	PrepareScanned(ctx context.Context, r io.Reader, m *message.Message) (*Content, error)
	OpenBody(ctx context.Context, messageID int64) (*Body, error)
	Watch(account, mailbox int64) *Watch

	Setting(ctx context.Context, name string) ([]byte, error)
	SetSetting(ctx context.Context, name string, value []byte) error
	InitSetting(ctx context.Context, name string, value []byte) error

	Level() int
	RaiseLevel(ctx context.Context, level int) error
	SetLaggards(f func(ctx context.Context) string)

	Housekeep(ctx context.Context) error
	Checksum(ctx context.Context) (Checksum, error)
	Verify(ctx context.Context, progress func(done, total int64)) (Verification, error)
	Audit(ctx context.Context) (index uint64, err error)
	AuditResult(index uint64) (Checksum, bool)

	Damaged() error
	SetRebuilds(can bool)
	SetPeer(p Peer)
	SendDatabase(id int64, w io.Writer) error
	BeginEpoch() []byte
	StandAlone(ctx context.Context) (held int, err error)
	Recover(ctx context.Context, applied uint64) (held int, err error)
}

// Types re-exported from package [engine], where they are documented.
type (
	Blocked      = engine.Blocked
	Body         = engine.Body
	Checksum     = engine.Checksum
	Verification = engine.Verification
	Content      = engine.Content
	Kind         = engine.Kind
	Error        = engine.Error
	Peer         = engine.Peer
	SealedPack   = engine.SealedPack
	Watch        = engine.Watch
	Machine      = engine.Machine
	Log          = engine.Log
	Entry        = engine.Entry
)

// Constants re-exported from package [engine], where they are documented.
const (
	ChunkSize = engine.ChunkSize

	KindInternal    = engine.KindInternal
	KindNotFound    = engine.KindNotFound
	KindExists      = engine.KindExists
	KindInvalid     = engine.KindInvalid
	KindOverQuota   = engine.KindOverQuota
	KindHasChildren = engine.KindHasChildren
	KindTooLarge    = engine.KindTooLarge
	KindUnavailable = engine.KindUnavailable
	KindUnknown     = engine.KindUnknown
	KindDiskFull    = engine.KindDiskFull
	KindNoQuorum    = engine.KindNoQuorum
	KindDenied      = engine.KindDenied
	KindLimited     = engine.KindLimited

	CollectAfter = engine.CollectAfter

	Level = engine.Level

	ProblemRecovered = engine.ProblemRecovered

	StreamBegin = engine.StreamBegin
	StreamEnd   = engine.StreamEnd

	DefaultPackBytes = engine.DefaultPackBytes

	MaxSettingName = engine.MaxSettingName
)

// KindOf calls [engine.KindOf].
func KindOf(err error) Kind { return engine.KindOf(err) }

// NewStreamParts calls [engine.NewStreamParts].
func NewStreamParts(r io.Reader) *engine.StreamParts { return engine.NewStreamParts(r) }

// IsDiskFull calls [engine.IsDiskFull].
func IsDiskFull(err error) bool { return engine.IsDiskFull(err) }

// NewInstantLog calls [engine.NewInstantLog].
func NewInstantLog(m *Machine) Log { return engine.NewInstantLog(m) }

// MessageIDs calls [engine.MessageIDs].
func MessageIDs(value string) []string { return engine.MessageIDs(value) }
