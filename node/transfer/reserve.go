package transfer

import (
	"context"

	"trivet/internal/storage/reserve"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
)

// Reserve returns the disk reserve of the node that runs on dir, or no reserve if no node answers.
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
