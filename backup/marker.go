package backup

import (
	"context"
	"errors"
	"os"
	"path"
	"strings"
	"syscall"
)

// damagePrefix has a marker for each object or backup that a check has found damaged. So the next
// backup and pruning know of the damage, whichever machine has found it.
const damagePrefix = "damaged/"

func damageMarker(object string) string { return damagePrefix + strings.ReplaceAll(object, "/", "_") }

// knownDamage returns the names of the marked objects.
func (r *Repository) knownDamage(ctx context.Context) (map[string]bool, error) {
	names, err := listNames(ctx, r.store, damagePrefix)
	marked := map[string]bool{}
	for _, name := range names {
		marked[strings.ReplaceAll(name, "_", "/")] = true
	}
	return marked, err
}

// listNames returns the names below a prefix, without it.
func listNames(ctx context.Context, store Store, prefix string) (names []string, err error) {
	err = store.List(ctx, prefix, func(o Object) error {
		if name, ok := strings.CutPrefix(o.Name, prefix); ok {
			names = append(names, name)
		}
		return nil
	})
	return names, err
}

// putMarker stores an object of which only the name and the time matter.
func (r *Repository) putMarker(ctx context.Context, name string) error {
	if f, ok := r.folder(); ok {
		info, err := os.Stat(string(f))
		if err != nil {
			return err
		}
		if owner := info.Sys().(*syscall.Stat_t); int(owner.Uid) != os.Geteuid() && os.Geteuid() == 0 {
			return f.touchAs(name, int(owner.Uid), int(owner.Gid))
		}
	}
	return r.store.Put(ctx, name, []byte("\n"))
}

// touchAs creates an empty file for the owner of f, so that a restore or a check by root leaves
// nothing that the service cannot read. It follows no link out of f.
func (f folder) touchAs(name string, uid, gid int) error {
	root, err := os.OpenRoot(string(f))
	if err != nil {
		return err
	}
	defer root.Close()
	if root.Mkdir(path.Dir(name), 0o700) == nil {
		if err := root.Lchown(path.Dir(name), uid, gid); err != nil {
			return err
		}
	}
	file, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(file.Chown(uid, gid), file.Close())
}
