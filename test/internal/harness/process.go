package harness

import (
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"trivet/internal/testkit/need"
)

// Descendants are a process and all below it.
func Descendants(root int) []int {
	children := map[int][]int{}
	stats, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, path := range stats {
		text, err := os.ReadFile(path)
		if err != nil {
			continue
		}
		_, rest, _ := strings.Cut(string(text), ") ") // the name is in parentheses
		fields := strings.Fields(rest)
		pid, _ := strconv.Atoi(strings.Split(path, "/")[2])
		if len(fields) > 1 {
			parent, _ := strconv.Atoi(fields[1])
			children[parent] = append(children[parent], pid)
		}
	}
	all := []int{root}
	for i := 0; i < len(all); i++ {
		all = append(all, children[all[i]]...)
	}
	return all
}

// Ticks adds up fields of the first line of a file of /proc, counted after a mark.
func Ticks(path, mark string, fields ...int) (sum time.Duration, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	line, _, _ := strings.Cut(string(text), "\n")
	values := strings.Fields(line[strings.LastIndex(line, mark)+len(mark):])
	for _, i := range fields {
		n, err := strconv.ParseInt(values[i], 10, 64)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", path, err)
		}
		sum += time.Duration(n) * 10 * time.Millisecond // a tick is 1/100 s on every Linux
	}
	return sum, nil
}

// DiskUse is what the files below a folder take on the disk.
func DiskUse(dir string) (octets int64) {
	filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return nil // removed meanwhile
		}
		if info, err := d.Info(); err == nil {
			if stat, ok := info.Sys().(*syscall.Stat_t); ok {
				octets += stat.Blocks * 512
			}
		}
		return nil
	})
	return octets
}

// Metric is a number that /metrics shows.
func (n *Node) Metric(name string) int {
	n.T.Helper()
	r, err := http.Get("http://" + n.Listen["http"] + "/metrics")
	if err != nil {
		n.T.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	m := regexp.MustCompile(`(?m)^` + name + ` ([\d.e+]+)$`).FindSubmatch(text)
	if err != nil || m == nil {
		n.T.Fatalf("no %s: %v", name, err)
	}
	value, _ := strconv.ParseFloat(string(m[1]), 64)
	return int(value)
}

// ResetPeak has the kernel count the peak from here on.
func (n *Node) ResetPeak() {
	path := filepath.Join("/proc", strconv.Itoa(n.Process.Process.Pid), "clear_refs")
	if err := os.WriteFile(path, []byte("5"), 0); err != nil {
		n.T.Logf("the peak of the memory counts from the start: %v", err)
	}
}

// PeakMemory is the largest resident size of the process so far, in octets.
func (n *Node) PeakMemory() int64 { return n.ProcStatus("VmHWM") }

// ProcStatus is a line of /proc/PID/status in octets.
func (n *Node) ProcStatus(name string) int64 {
	octets, err := ProcStatus(n.Process.Process.Pid, name)
	need.Kernel(n.T, "memory figures in /proc", err)
	return octets
}

func ProcStatus(pid int, name string) (int64, error) {
	status, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "status"))
	if err != nil {
		return 0, err
	}
	m := regexp.MustCompile(name + `:\s+([0-9]+) kB`).FindSubmatch(status)
	if m == nil {
		return 0, nil
	}
	kb, err := strconv.ParseInt(string(m[1]), 10, 64)
	return kb << 10, err
}

// CPU is the time that the node's process has had of the processors.
func (n *Node) CPU() time.Duration {
	taken, err := Ticks(fmt.Sprintf("/proc/%d/stat", n.Process.Process.Pid), ")", 11, 12) // utime, stime
	need.Kernel(n.T, "CPU figures in /proc", err)
	return taken
}
