package privacy

import (
	"context"
	"errors"
	"slices"
	"time"

	"trivet/backup"
	"trivet/node/control"
	"trivet/node/manage"
	"trivet/storage"
)

// The operations on erasures.
var (
	Erase = control.Spec[Request, []Status]{Name: "account.erase", Args: "ADDRESS",
		Summary: "Erase a person: the account, its data and its mentions in logs", Long: true}
	ListErasures = control.Spec[control.Nothing, []Status]{Name: "erasure.list",
		Summary: "Show where copies of erased accounts remain", Long: true}
	Scrub = control.Spec[control.Nothing, []Status]{Name: "erasure.scrub",
		Summary: "Rewrite this node's files and compact its log; writes on it pause meanwhile",
		Long:    true}
)

// Request asks for an erasure.
type Request struct {
	Account   string `json:"account"` // not "address", which the journal would keep
	Reference string `json:"reference" help:"your case number; the erasure record does not name the person"`
	Removed   bool   `json:"removed" help:"the account was removed before: erase what is left"`
}

// The stages of an erasure. Each names the place from which copies must be removed next.
const (
	StageArchive = "archive"
	StageBodies  = "bodies"
	StageTier    = "tier"
	StageNodes   = "nodes"
	StageBackups = "backups"
	StageGone    = "gone"
)

// Status is the progress of an erasure.
type Status struct {
	ID          int64     `json:"id"`
	Reference   string    `json:"reference"`
	Erased      time.Time `json:"erased"`
	Stage       string    `json:"stage"`
	SealedUntil time.Time `json:"sealed_until,omitzero"`
	Nodes       []string  `json:"nodes"`   // nodes whose files or log may still have copies
	Backups     []string  `json:"backups"` // backups that may still have copies
	// Unchecked describes the backups that could not be checked.
	Unchecked string `json:"unchecked,omitempty"`
	// Versioned names the destination of the backups if it is a bucket that keeps deleted objects.
	Versioned string `json:"versioned,omitempty"`
}

// erasure adds what only a page sends: the ID of the plan for the account's aliases that it has shown.
type erasure struct {
	Request
	Aliases string `json:"aliases"`
}

func (s *Service) erase(ctx context.Context, in erasure) ([]Status, error) {
	local, domain, err := storage.CanonicalAddress(in.Account)
	if err != nil {
		return nil, err
	}
	address := local + "@" + domain

	var id int64
	write := func(conditional context.Context) (err error) {
		s.journal.Flush(ctx) // must not use up the erasure's condition
		id, err = s.Store.Erasures.Erase(conditional, address, in.Reference, in.Removed)
		return err
	}

	endMeetings := func(context.Context) error { return nil }
	if in.Removed {
		err = write(ctx)
	} else {
		endMeetings, err = s.removeBy(ctx, address, in.Aliases, write)
	}
	if err != nil {
		return nil, err
	}

	// The settings of a removed account's address may be those of its next holder.
	holder, err := s.Store.Resolve(ctx, address)
	if err != nil {
		return nil, err
	}
	if !in.Removed || !holder.Known() {
		if err := s.directory.FollowRename(ctx, storage.Renamed{From: address}); err != nil {
			return nil, err
		}
	}
	if err := endMeetings(ctx); err != nil {
		return nil, err
	}

	all, err := s.erasures(ctx)
	return slices.DeleteFunc(all, func(st Status) bool { return st.ID != id }), err
}

// removeBy does what precedes the removal of an account, and then calls erase.
func (s *Service) removeBy(
	ctx context.Context, address, aliasPlan string, erase func(context.Context) error,
) (endMeetings func(context.Context) error, _ error) {
	aliases, err := s.directory.CheckRemoval(ctx, address, aliasPlan)
	if err != nil {
		return nil, err
	}
	passed, err := s.directory.PassOn(ctx, address)
	if err != nil {
		return nil, err
	}

	if endMeetings, err = s.directory.PrepareRemoval(ctx, address); err == nil {
		err = s.directory.RemoveWithAliases(ctx, address, aliases, erase)
	}
	return endMeetings, manage.AfterPassing(passed, err)
}

func (s *Service) erasures(ctx context.Context) (all []Status, err error) {
	erasures, err := s.Store.Erasures.List(ctx)
	if err != nil || len(erasures) == 0 {
		return nil, err
	}
	lineage, err := s.backups.Lineage(ctx)
	if err != nil {
		return nil, err
	}
	members, err := s.members(ctx)
	backups, unchecked := s.backups.Copies(ctx)
	versioned, keeps, unlisted := s.backups.OldVersions(ctx)
	for _, e := range erasures {
		st := status(e, members, lineage, backups, errors.Join(unchecked, unlisted))
		st.Versioned = versioned
		if st.Stage == StageGone && versioned != "" && keeps(e.At) {
			st.Stage = StageBackups
		}
		all = append(all, st)
	}
	return all, err
}

func status(
	e storage.Erasure, members []string, lineage string, backups []backup.Backup, unchecked error,
) Status {
	st := Status{ID: e.ID, Reference: e.Reference, Erased: e.At, SealedUntil: e.SealedUntil}
	for _, node := range members {
		if e.Scrubbed == 0 && !slices.Contains(e.Nodes, node) {
			st.Nodes = append(st.Nodes, node)
		}
	}
	for _, b := range backups {
		// A history that a restore abandoned may have reached higher log indexes than this one.
		if e.Scrubbed == 0 || b.Applied < e.Scrubbed || b.Lineage != lineage && b.Time.Before(e.At) {
			st.Backups = append(st.Backups, b.ID)
		}
	}
	if unchecked != nil {
		st.Unchecked = unchecked.Error()
	}
	switch {
	case !e.SealedUntil.IsZero():
		st.Stage = StageArchive
	case e.Purging && !e.AwaitsScrub(): // a lost object does not delay the scrub
		st.Stage = StageTier
	case !e.Collected:
		st.Stage = StageBodies
	case e.Scrubbed == 0:
		st.Stage = StageNodes
	case len(st.Backups) > 0 || unchecked != nil:
		st.Stage = StageBackups
	default:
		st.Stage = StageGone
	}
	return st
}

func (s *Service) members(ctx context.Context) (ids []string, err error) {
	members, err := s.Raft.Members(ctx)
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	return ids, err
}
