package upgrade

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"trivet/hosting"
	"trivet/node/datadir"
	"trivet/storage"
	"trivet/web"
)

// changesLevel is the feature level from which a release has `verify --changes`.
const changesLevel = 11

// Changes describes what this release treats differently than earlier ones did, in the state of a
// node that is not running.
func Changes(ctx context.Context, dir datadir.Dir) (lines []string, err error) {
	unlock, err := dir.Lock()
	if err != nil {
		return nil, fmt.Errorf("%w; 'trivet doctor' names the changes of a running node", err)
	}
	defer unlock()
	store, err := storage.Open(storage.Config{Dir: string(dir), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	changes, err := hosting.Changes(ctx, store)
	for _, c := range changes {
		key := "sites.finding-" + c.Kind
		lines = append(lines, fmt.Sprintf("site %s (%s): %v; %v", c.Site, c.Environment,
			web.NewPhrase(key, strings.Join(c.Names, ", ")), web.NewPhrase(key+"-advice")))
	}
	return lines, errors.Join(err, store.Close())
}
