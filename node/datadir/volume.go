package datadir

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

// VolumeError reports that a directory belongs on a volume that is not mounted, so its real
// contents are not visible.
type VolumeError struct {
	dir   Dir
	point string
}

func (e *VolumeError) Error() string {
	return fmt.Sprintf("%s belongs on the volume at %s, which is not mounted; mount it, "+
		"or take it out of /etc/fstab and the units of systemd if there is none any more",
		e.dir, e.point)
}

// checkMounted returns a [VolumeError] if the directory's volume is not mounted. It returns nil if
// the mount table cannot be read.
func (d Dir) checkMounted() error {
	path, err := filepath.Abs(string(d))
	if err != nil {
		return err
	}
	if real, err := filepath.EvalSymlinks(path); err == nil {
		path = real
	}
	mounts, err := procfs.GetMounts()
	if err != nil {
		return nil
	}
	for _, point := range volumePoints() {
		if Within(path, point) && !slices.ContainsFunc(mounts, func(m *procfs.MountInfo) bool {
			return unescaped(m.MountPoint) == point && !isSelfBind(m, mounts)
		}) {
			return &VolumeError{d, point}
		}
	}
	return nil
}

// Within reports whether path is the directory folder or lies under it.
func Within(path, folder string) bool {
	return path == folder || strings.HasPrefix(path, folder+"/")
}

// isSelfBind reports whether m is a bind mount of a directory onto itself, which systemd uses to
// make it writable for a service.
func isSelfBind(m *procfs.MountInfo, mounts []*procfs.MountInfo) bool {
	i := slices.IndexFunc(mounts, func(p *procfs.MountInfo) bool { return p.MountID == m.ParentID })
	if i < 0 {
		return false
	}
	below, err := filepath.Rel(mounts[i].MountPoint, m.MountPoint)
	return err == nil && mounts[i].MajorMinorVer == m.MajorMinorVer && filepath.Join(mounts[i].Root,
		below) == m.Root
}

// mountUnits matches the systemd units that define mount points. The entries of /etc/fstab are
// units only while systemd runs, so they are read separately.
const mountUnits = "/etc/systemd/system/*.mount"

// volumePoints returns the mount points that /etc/fstab and the systemd units define.
func volumePoints() (points []string) {
	add := func(point string) {
		if strings.HasPrefix(point, "/") && point != "/" {
			points = append(points, filepath.Clean(point))
		}
	}
	table, _ := os.ReadFile("/etc/fstab") // the file may not exist
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); len(fields) > 1 && !strings.HasPrefix(fields[0], "#") {
			add(unescaped(fields[1]))
		}
	}
	units, _ := filepath.Glob(mountUnits) // the pattern is well-formed
	for _, unit := range units {
		text, _ := os.ReadFile(unit) // the unit may have been removed
		for line := range strings.Lines(string(text)) {
			if where, is := strings.CutPrefix(strings.TrimSpace(line), "Where="); is {
				add(where)
			}
		}
	}
	return points
}

// unescaped decodes the octal escapes of fstab(5) and the kernel, such as \040 for a space.
func unescaped(path string) string {
	if plain, err := strconv.Unquote(`"` + path + `"`); err == nil {
		return plain
	}
	return path
}
