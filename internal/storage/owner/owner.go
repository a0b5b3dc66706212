// Package owner keeps a node's files usable by the user that its service runs as, when root works
// on them.
package owner

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// User is an account of the operating system. The zero value is root.
type User struct {
	UID    int
	Groups []int // the primary one first
}

// Of returns the owner of a file.
func Of(path string) (User, error) {
	info, err := os.Stat(path)
	if err != nil {
		return User{}, err
	}
	stat := info.Sys().(*syscall.Stat_t)
	if account, err := user.LookupId(strconv.Itoa(int(stat.Uid))); err == nil {
		return fromAccount(account), nil
	}
	return User{int(stat.Uid), []int{int(stat.Gid)}}, nil
}

// Named returns the user with a login name.
func Named(name string) (User, error) {
	account, err := user.Lookup(name)
	if err != nil {
		return User{}, err
	}
	return fromAccount(account), nil
}

// Current returns the user that this process runs as.
func Current() User {
	groups, _ := os.Getgroups() // without them, only the primary group counts
	return User{os.Geteuid(), append([]int{os.Getegid()}, groups...)}
}

func fromAccount(account *user.User) (u User) {
	u.UID, _ = strconv.Atoi(account.Uid) // on Unix, IDs are numbers
	others, _ := account.GroupIds()      // without them, only the primary group counts
	for _, id := range append([]string{account.Gid}, others...) {
		if gid, err := strconv.Atoi(id); err == nil && !slices.Contains(u.Groups, gid) {
			u.Groups = append(u.Groups, gid)
		}
	}
	return u
}

// IsRoot reports whether the user is root.
func (u User) IsRoot() bool { return u.UID == 0 }

// String returns the login name, or the number if there is none.
func (u User) String() string {
	id := strconv.Itoa(u.UID)
	if account, err := user.LookupId(id); err == nil {
		return account.Username
	}
	return id
}

// Take makes the user the owner of a directory and of all that is in it. The user may have
// replaced the directory by a link, so nothing outside its parent is touched.
func (u User) Take(dir string) error {
	root, err := os.OpenRoot(filepath.Dir(dir))
	if err != nil {
		return err
	}
	defer root.Close()
	var names []string
	err = fs.WalkDir(root.FS(), filepath.Base(dir), func(name string, _ fs.DirEntry, err error) error {
		names = append(names, name)
		return err
	})
	for _, name := range slices.Backward(names) { // the user gets in only when all is done
		err = errors.Join(err, root.Lchown(name, u.UID, u.Groups[0]))
	}
	return err
}

// Unusable returns the files in dir that belong to somebody else, and that the user cannot use.
// Of such a directory, only the directory itself is named.
func (u User) Unusable(dir string) (paths []string) {
	if u.IsRoot() {
		return nil
	}
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return nil // it was deleted meanwhile, or has been named already
		}
		// The files at the top are settings and keys, which a node only reads.
		readOnly := filepath.Dir(name) == "." && entry.Type().IsRegular() && name != "lock"
		if info, err := entry.Info(); err != nil || u.canUse(info, readOnly) {
			return nil
		}
		if name != "lost+found" {
			paths = append(paths, filepath.Join(dir, name))
		}
		if entry.IsDir() {
			return fs.SkipDir
		}
		return nil
	})
	return paths
}

func (u User) canUse(info fs.FileInfo, readOnly bool) bool {
	stat, granted := info.Sys().(*syscall.Stat_t), info.Mode().Perm()
	if int(stat.Uid) == u.UID {
		return true
	}
	if slices.Contains(u.Groups, int(stat.Gid)) {
		granted >>= 3
	}
	needed := fs.FileMode(0o6)
	if info.IsDir() {
		needed = 0o7
	} else if readOnly {
		needed = 0o4
	}
	return granted&needed == needed
}

// List joins the first few paths for a message.
func List(paths []string) string {
	const most = 5
	if len(paths) > most {
		return fmt.Sprintf("%s (+%d)", strings.Join(paths[:most], ", "), len(paths)-most)
	}
	return strings.Join(paths, ", ")
}

// ChownCommand returns the shell command that gives the user all files in dir.
func (u User) ChownCommand(dir string) string {
	return fmt.Sprintf("sudo chown -R %v '%s/'", u, strings.ReplaceAll(dir, "'", `'\''`))
}
