package control

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"trivet/storage"
	"trivet/storage/engine"
)

// OpRelease is the request for a node's [Release]. A node of 0.7.0 does not know it.
const OpRelease = "release"

// Release is the version and feature level of a binary.
type Release struct {
	Version string `json:"version"`
	Level   int    `json:"level"`
}

func (r Release) String() string { return fmt.Sprintf("%s (feature level %d)", r.Version, r.Level) }

// anyLevelPaths are the requests that a backup and the check of an upgrade need.
var anyLevelPaths = []string{"/" + OpRelease, "/status", "/clock.show", "/disk.reserve.show", "/tier.status",
	"/backup.about", "/backup.note", "/backup.report", "/backup.status", "/backup.stream", "/backup.tier", "/backup.tokens"}

// SuitsAnyLevel reports whether a request may go to a node below [engine.MinLevel].
func SuitsAnyLevel(path string) bool { return slices.Contains(anyLevelPaths, path) }

// Release returns the release of the running node, which may be older than this binary.
func (c *Client) Release(ctx context.Context) (r Release, err error) {
	err = c.Ask(ctx, OpRelease, Nothing{}, &r)
	if _, refused := errors.AsType[*storage.Error](err); !refused {
		return r, err
	}

	var status struct {
		Node  string
		Nodes []struct {
			ID string
			Release
		}
	}
	if err := c.Ask(ctx, "status", Nothing{}, &status); err != nil {
		return r, err
	}

	for _, n := range status.Nodes {
		if n.ID == status.Node {
			return n.Release, nil
		}
	}
	return r, errors.New("the node is not among the members of its cluster")
}

// OfAnyRelease lets the client send all requests to a release before [engine.MinRelease], and returns it.
func (c *Client) OfAnyRelease() *Client {
	c.releaseFits.Store(true)
	return c
}

// checkRelease refuses a request to a release before [engine.MinRelease]. Such a node ignores the fields that it
// does not know: it would take `site deploy --keep-closed`, and open the site.
func (c *Client) checkRelease(ctx context.Context, path string) error {
	if c.releaseFits.Load() || SuitsAnyLevel(path) {
		return nil
	}

	r, err := c.Release(ctx)
	if err != nil {
		return nil // the request itself says what is wrong
	}
	if r.Level < engine.MinLevel {
		return fmt.Errorf("the node on %s runs %v, and this command needs %s or later; "+
			"use the node's own binary, or upgrade the node", c.dir, r, engine.MinRelease)
	}

	c.releaseFits.Store(true)
	return nil
}
