package transfer

import (
	"context"

	"trivet/internal/reserve"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
)

// Reserve asks the node on dir how much of its disk must stay free. If no node answers, nothing
// must.
func Reserve(ctx context.Context, dir datadir.Dir) reserve.Disk {
	client, disk := control.NewClient(dir), reserve.Disk{Dir: string(dir)}
	if client.Ask(ctx, "disk.reserve.show", control.Nothing{}, &disk.Bytes) == nil {
		return disk
	}
	if client.Ask(ctx, "status", control.Nothing{}, &control.Nothing{}) != nil {
		return reserve.Disk{}
	}
	s := config.Default()              // the node is of an older release
	_ = s.ReadFile(dir.SettingsFile()) // without the file, the default is the best guess
	disk.Bytes = int64(s.DiskReserve)
	return disk
}
