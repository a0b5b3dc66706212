package upgrade

import (
	"context"
	"encoding/json"
	"fmt"

	"trivet/node/antispam"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/storage"
)

// defaults names the absent settings to which 0.7.0 gave another value than today's default.
func (t *trial) defaults(ctx context.Context, original datadir.Dir) error {
	if control.NewClient(original).Ask(ctx, control.OpRelease, control.Nothing{}, &control.Release{}) == nil {
		return nil // only later releases answer, and they have today's defaults
	}

	t.report("heartbeat was not checked", t.absentHeartbeat(original))
	t.ownCertificate(original)
	if err := t.logins(ctx, original); err != nil {
		return err
	}
	if err := t.absentSpamSettings(ctx); err != nil {
		return err
	}
	if err := t.accounts(ctx); err != nil {
		return err
	}
	return t.absentReportFolder(ctx)
}

func (t *trial) absentHeartbeat(original datadir.Dir) error {
	s := config.Default()
	s.Heartbeat = 0
	if err := s.ReadFile(original.SettingsFile()); err != nil || s.Heartbeat != 0 {
		return err
	}

	t.lines = append(t.lines, fmt.Sprintf("heartbeat is not set in %s, so without a flag it changes from 250ms to 1s: in a cluster, "+
		"short pauses cause no elections, and replacing a dead leader takes about 2 s; generate keepalived's configuration again after the upgrade, "+
		`or write heartbeat = "250ms" above [listen] on every node`, original.SettingsFile()))
	return nil
}

func (t *trial) absentSpamSettings(ctx context.Context) error {
	var stored struct {
		HoldJunk    *bool `json:"hold_junk"`
		RequireScan *bool `json:"require_scan"`
	}

	text, err := t.store.Setting(ctx, antispam.SendersSetting)
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	if err != nil && storage.KindOf(err) != storage.KindNotFound {
		return err
	}

	if stored.HoldJunk == nil {
		t.lines = append(t.lines, "hold-junk is not set, and changes from off to on: forwards, aliases and groups pass no junk "+
			"to other servers; to keep it off, run 'trivet spam settings --hold-junk off', after the upgrade if your release lacks that flag")
	}
	if stored.RequireScan == nil {
		t.lines = append(t.lines, "require-scan is not set, and changes from off to on: if you use clamd, users cannot send "+
			"while it fails; to keep it off, run 'trivet spam settings --require-scan off', after the upgrade if your release lacks that flag")
	}
	return nil
}

// absentReportFolder reads a setting that set-up stored until 0.7.0, always as "Reports".
func (t *trial) absentReportFolder(ctx context.Context) error {
	_, err := t.store.Setting(ctx, "reports.folder")
	if storage.KindOf(err) != storage.KindNotFound {
		return err
	}

	t.lines = append(t.lines, "reports.folder is not set: collected DMARC and TLS reports now go to the folder Reports, "+
		"and no longer to the inbox")
	return nil
}
