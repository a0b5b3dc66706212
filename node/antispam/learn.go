package antispam

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"time"

	"trivet/format/mailfile"
	"trivet/imap/migrate"
	"trivet/spam"
	"trivet/storage"
)

// Limits of training from files.
const (
	MaxTrainingFile = 64 << 20  // bytes of one message
	MaxLessonBytes  = 600 << 10 // most bytes of features in one request
	// TaughtRoom is the number of queued lessons at which the learn command pauses.
	TaughtRoom  = storage.MaxWaitingLessons - 2*storage.MaxLessonBatch
	TaughtPause = 500 * time.Millisecond
)

// Lessons is a training request. It carries features only, so the messages never leave the client.
type Lessons struct {
	Address  string   `json:"address,omitempty"` // empty means the server-wide model
	Messages []Lesson `json:"messages"`
}

// Lesson is one message to learn, as features.
type Lesson struct {
	Hash     []byte `json:"hash"`
	Unwanted bool   `json:"unwanted"`
	Features []byte `json:"features"`
}

// LearnResult is the response to a training request.
type LearnResult struct {
	Queued  int   `json:"queued"`
	Waiting int64 `json:"waiting"` // lessons still in the queue
}

// learnFeatures queues the lessons of a request for training.
func (s *Service) learnFeatures(ctx context.Context, in Lessons) (LearnResult, error) {
	account, err := s.accountOf(ctx, in.Address)
	if err != nil {
		return LearnResult{}, err
	}
	lessons := make([]storage.SpamLesson, 0, len(in.Messages))
	for _, m := range in.Messages {
		lessons = append(lessons, storage.SpamLesson{
			Account:  account.ID,
			Hash:     m.Hash,
			Unwanted: m.Unwanted,
			Source:   storage.LessonCommand,
			Features: m.Features,
		})
	}
	if err := s.Store.AddLessons(ctx, lessons); err != nil {
		return LearnResult{}, err
	}
	waiting, err := s.Store.WaitingLessons(ctx, account.ID)
	return LearnResult{Queued: len(lessons), Waiting: waiting}, err
}

// accountOf returns the account with an address. An empty address yields ID 0, which stands for the
// server-wide model.
func (s *Service) accountOf(ctx context.Context, address string) (storage.Account, error) {
	if address == "" {
		return storage.Account{}, nil
	}
	return s.Store.AccountByAddress(ctx, address)
}

// trainingFiles is a training request with raw messages or mbox files, for clients that cannot
// extract features themselves.
type trainingFiles struct {
	Address  string   `json:"address,omitempty"` // empty means the server-wide model
	Unwanted bool     `json:"unwanted"`
	Files    [][]byte `json:"files"`
}

// teachFiles extracts the features of uploaded messages and queues them. The messages are not
// stored.
func (s *Service) teachFiles(ctx context.Context, in trainingFiles) (LearnResult, error) {
	key, err := ledger{s.Store}.makeKey(ctx)
	if err != nil {
		return LearnResult{}, err
	}
	var out LearnResult
	next, byteCount := Lessons{Address: in.Address}, 0
	send := func() error {
		sent, err := s.learnFeatures(ctx, next)
		out.Queued, out.Waiting = out.Queued+sent.Queued, sent.Waiting
		next.Messages, byteCount = nil, 0
		return err
	}
	add := func(raw []byte) error {
		features, err := spam.FeaturesOf(key, raw)
		if err != nil {
			return err
		}
		hash := sha256.Sum256(raw)
		entry := Lesson{hash[:storage.SpamHashSize], in.Unwanted, features.Marshal()}
		next.Messages, byteCount = append(next.Messages, entry), byteCount+len(entry.Features)
		if len(next.Messages) < storage.MaxLessonBatch && byteCount < MaxLessonBytes {
			return nil
		}
		return send()
	}
	for _, file := range in.Files {
		if mailfile.IsMbox(file) {
			err = migrate.SplitMbox(bufio.NewReader(bytes.NewReader(file)), int64(len(file)),
				func(m migrate.MboxMessage) error { return add(m.Octets) })
		} else {
			err = add(file)
		}
		if err != nil {
			return out, err
		}
	}
	return out, send()
}

// ScoresQuery selects the accounts of the given domains, or all accounts if there are none.
type ScoresQuery struct {
	Domains []string `json:"domains,omitempty"`
}

func (s *Service) spamScores(ctx context.Context, in ScoresQuery) (storage.SpamScores, error) {
	return s.Store.SpamScores(ctx, in.Domains)
}
