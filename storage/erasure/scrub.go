package erasure

import (
	"context"
	"strings"

	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

type (
	scrubbed struct {
		Node    string   `cbor:"1,keyasint"`
		Through uint64   `cbor:"2,keyasint"`
		Members []string `cbor:"3,keyasint"`
	}
	pad struct {
		Zeros []byte `cbor:"1,keyasint"`
	}
)

// ScrubFiles removes all remains of deleted data from this node's state and search index. It
// returns the log index up to which they are clean.
func (s *Store) ScrubFiles(ctx context.Context) (through uint64, err error) {
	through = s.engine.Machine().Applied()
	if err := s.engine.Scrub(ctx); err != nil {
		return 0, err
	}
	return through, mailbox.Index(s.mailboxes).Rebuild(ctx)
}

// Pad appends a large no-op command to the log. The log is deleted in whole segments, and a quiet
// server takes months to fill one.
func (s *Store) Pad(ctx context.Context) error {
	return s.engine.Decide(ctx, kindPad, pad{make([]byte, 512<<10)})
}

func applyPad(*engine.Tx, pad) (any, error) { return nil, nil }

// NoteScrubbed records that a node's files and log contain nothing deleted up to the index through.
func (s *Store) NoteScrubbed(
	ctx context.Context, node string, through uint64, members []string,
) error {
	return s.engine.Decide(ctx, kindScrubbed, scrubbed{node, through, members})
}

func applyScrubbed(t *engine.Tx, b scrubbed) (any, error) {
	return nil, t.ExecAll([]string{
		"INSERT OR REPLACE INTO node_scrub VALUES (?1, ?2)",
		`UPDATE erasure SET scrubbed = ?3 WHERE scrubbed = 0 AND ?4 = (SELECT count(*)
		FROM node_scrub WHERE collected BETWEEN 1 AND through AND instr(?5, ' ' || node || ' '))`,
	}, b.Node, b.Through, t.Index, len(b.Members), " "+strings.Join(b.Members, " ")+" ")
}

// CleanFrom returns the log index at which the latest erasure was scrubbed. A backup must not reuse
// data from a backup before that index.
func (s *Store) CleanFrom(ctx context.Context) (index uint64, err error) {
	all, err := s.List(ctx)
	for _, e := range all {
		index = max(index, e.Scrubbed)
	}
	return index, err
}
