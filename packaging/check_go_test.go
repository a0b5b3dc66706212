package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckGo(t *testing.T) {
	script, err := filepath.Abs("check-go")
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct{ program, needed, toolchain, want string }{
		{"go", "1.26.0", "auto", ""},
		{"go", "1.999.0", "local", "needs Go 1.999 or later"},
		{"go", "1.999.0", "auto", "could not fetch a newer one"},
		{"go", "1.27.99", "local", "needs Go 1.27.99 or later"},
		{"./old-go", "1.26.0", "auto", "is go1.19.8 linux/amd64"},
		{"no-go", "1.26.0", "auto", `there is no program "no-go"`},
	} {
		check := exec.Command(script, c.program)
		check.Dir = t.TempDir()
		check.Env = append(os.Environ(), "GOPROXY=off", "GOTOOLCHAIN="+c.toolchain)
		for name, text := range map[string]string{
			"go.mod": "module m\n\ngo " + c.needed + "\n",
			"old-go": "#!/bin/sh\necho go version go1.19.8 linux/amd64\n",
		} {
			if err := os.WriteFile(filepath.Join(check.Dir, name), []byte(text), 0o755); err != nil {
				t.Fatal(err)
			}
		}

		out, err := check.CombinedOutput()
		if (err == nil) != (c.want == "") || !strings.Contains(string(out), c.want) {
			t.Errorf("%+v: got %v and %q", c, err, out)
		}
	}
}
