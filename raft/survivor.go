package raft

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	hraft "github.com/hashicorp/raft"
)

const (
	expelledName     = "expelled"
	maxExpelledBytes = 1 << 20
)

// expelled lists the nodes that Recover removed. This node refuses them, because one that returned
// with its old log could overwrite later entries.
type expelled []string

func readExpelled(dir string) (expelled, error) {
	raw, err := os.ReadFile(filepath.Join(dir, expelledName))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	var ids expelled
	if len(raw) > maxExpelledBytes || json.Unmarshal(raw, &ids) != nil {
		return nil, fmt.Errorf("%w: %s", ErrCorrupt, expelledName)
	}
	return ids, nil
}

// Recover makes a stopped node the only member of its cluster, and commits everything in its log.
// Writes that only other nodes had are lost. Those nodes must never run again with their old data:
// this node refuses them, and replacements join with new IDs. After any error but ErrUnknown, the
// membership is unchanged.
func Recover(cfg Config) error { return offline("recover", cfg, appendSoleMember) }

// Leap continues the log of a stopped single node at a much higher index, as BootstrapWith does.
// The expelled nodes may have derived IDs from indexes that this node would otherwise reuse. The
// state must be durable up to applied.
func Leap(cfg Config, applied uint64) error {
	return offline("leap", cfg, func(cfg Config, log *logStore) error {
		if more, err := log.hasCommandsAfter(applied); more || err != nil {
			return &Error{Op: "leap", Kind: ErrMismatch, Cause: errors.Join(fmt.Errorf("the state ends at entry %d, but the log has later commands", applied), err)}
		}

		term, err := log.GetUint64([]byte(keyCurrentTerm))
		if err != nil {
			return err
		}

		last := max(log.last.Load(), log.markers.last().Index)
		return log.leap(cfg, applied, last, term)
	})
}

// hasCommandsAfter reports whether the log has a command after the index applied.
func (s *logStore) hasCommandsAfter(applied uint64) (bool, error) {
	first, err := s.FirstIndex()
	if err != nil || first == 0 {
		return false, err
	}

	for i := max(first, applied+1); i <= s.last.Load(); i++ {
		var entry hraft.Log
		if err := s.GetLog(i, &entry); err != nil {
			return false, err
		}
		if entry.Type == hraft.LogCommand {
			return true, nil
		}
	}
	return false, nil
}

// leap writes a marker far after last, with this node as the only member. The old log is deleted at
// the next start.
func (s *logStore) leap(cfg Config, applied, last, term uint64) error {
	index := last + foreignGap
	return s.markers.write(marker{Version: markerVersion, Index: index, Term: term, State: applied,
		ConfigurationIndex: index, Configuration: hraft.EncodeConfiguration(aloneConfiguration(cfg))})
}

// appendSoleMember appends a configuration with only this node. It is idempotent.
func appendSoleMember(cfg Config, log *logStore) error {
	mark := log.markers.last()
	if _, err := os.Stat(log.markers.file(installName)); err == nil {
		return &Error{Op: "recover", Kind: ErrUnavailable, Hint: "a snapshot transfer was interrupted; start the node once, then try again"}
	}
	if max(log.last.Load(), mark.Index) == 0 {
		return &Error{Op: "recover", Kind: ErrNotBootstrapped, Hint: "this node has no data yet; start it once"}
	}
	if err := expelOthers(cfg, log, mark); err != nil {
		return err
	}

	last, err := log.lastIndexForRecovery()
	if err != nil {
		return err
	}

	term, err := log.GetUint64([]byte(keyCurrentTerm))
	if err != nil {
		return err
	}

	term++
	if err := log.SetUint64([]byte(keyCurrentTerm), term); err != nil {
		return err
	}

	alone := hraft.EncodeConfiguration(aloneConfiguration(cfg))
	if err := log.StoreLog(&hraft.Log{Index: last + 1, Term: term, Type: hraft.LogConfiguration, Data: alone}); err != nil {
		return &Error{Op: "recover", Kind: ErrUnknown, Cause: err}
	}
	if err := removeFile(cfg.Dir, divergedName); err != nil {
		return &Error{Op: "recover", Kind: ErrUnknown, Cause: err}
	}
	return nil
}

// expelOthers records every other node that the marker or the log knows of.
func expelOthers(cfg Config, log *logStore, mark marker) error {
	ids, err := readExpelled(cfg.Dir)
	if err != nil {
		return err
	}

	add := func(raw []byte) {
		for _, s := range hraft.DecodeConfiguration(raw).Servers {
			if id := string(s.ID); id != cfg.NodeID && !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
	}

	if mark.Index > 0 {
		add(mark.Configuration)
	}

	first, err := log.FirstIndex()
	if err != nil {
		return err
	}

	for i := first; i > 0 && i <= log.last.Load(); i++ {
		var entry hraft.Log
		if err := log.GetLog(i, &entry); err != nil {
			return err
		}
		if entry.Type == hraft.LogConfiguration {
			add(entry.Data)
		}
	}

	raw, err := json.Marshal(ids)
	if err != nil {
		return err
	}
	return replaceFile(filepath.Join(cfg.Dir, expelledName), raw, cfg.Failpoint)
}

// lastIndexForRecovery returns the index after which the log continues. A received snapshot can be
// ahead of the log. The marker is then advanced to it, or the state would skip new entries as
// already applied.
func (s *logStore) lastIndexForRecovery() (uint64, error) {
	mark := s.markers.last()
	last := s.last.Load()
	if mark.State <= max(last, mark.Index) {
		return max(last, mark.Index), nil
	}

	mark.Index = mark.State
	if err := s.markers.write(mark); err != nil {
		return 0, err
	}
	return mark.Index, s.dropStale()
}
