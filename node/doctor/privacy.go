package doctor

import (
	"context"
	"time"

	"trivet/node/config"
	"trivet/node/health"
)

// scrubWarning is the age of an erasure at which every node has had several nights to scrub.
const scrubWarning = 7 * 24 * time.Hour

// archives warns well before archived mail fills the disk, because sealed mail cannot be deleted to
// free space.
func (d *checkup) archives(ctx context.Context) []health.Finding {
	all, err := d.node.Store.Archive.Domains(ctx)
	if err != nil {
		return failing(health.Say("archives"), err)(ctx)
	}
	var size config.Size
	for _, archive := range all {
		size += config.Size(archive.Bytes)
	}
	free, known := d.node.Disk.Free(time.Now())
	if size == 0 || !known {
		return nil
	}
	room := max(config.Size(free)-d.node.Settings.DiskReserve, 0)
	f := health.Finding{Check: health.Say("archives"), Status: health.OK,
		Found: health.Say("archives-size", size.Rounded(), room.Rounded())}
	if size > room {
		f.Status, f.Advice = health.Warn, health.Say("archives-advice")
	}
	return []health.Finding{f}
}

// erasures warns of old erasures that a node has not scrubbed yet.
func (d *checkup) erasures(ctx context.Context) []health.Finding {
	all, err := d.node.Store.Erasures.List(ctx)
	if err != nil {
		return failing(health.Say("erasures"), err)(ctx)
	}
	for _, e := range all {
		if e.AwaitsScrub() && d.node.Now().Sub(e.At) > scrubWarning {
			return []health.Finding{{Check: health.Say("erasures"), Status: health.Warn,
				Found:  health.Say("erasure-waits", e.At.Format(time.DateOnly)),
				Advice: health.Say("erasure-advice")}}
		}
	}
	return nil
}
