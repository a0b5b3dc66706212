package main

import (
	"path/filepath"
	"testing"
)

// chain makes a module in which each of 25 packages imports the next, and defines the command build.
const chain = `
	export GOCACHE=$PWD/cache
	go mod init chain
	for n in $(seq 25); do mkdir p$n; echo "package p; import _ \"chain/p$((n + 1))\"" >p$n/p.go; done
	echo 'package p' >p25/p.go

	go=$(go env GOROOT)/bin/go
	build() { status=0; PATH= "$BUILD" $go ./p1 2>output || status=$?; cat output; }
`

func TestBuildShowsProgress(t *testing.T) {
	script, err := filepath.Abs("build")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("BUILD", script)

	for name, steps := range map[string]string{
		"the first build":  `build; test $status = 0; grep -xF '... 20 of 25' output; test $(wc -l <output) = 3`,
		"the second build": `build; build; test $status = 0; test ! -s output`,
		"a failure": `echo 'var _ = missing' >>p2/p.go; build; test $status = 1
			grep '^p2/p.go:2:9: undefined: missing' output; ! grep Compiled output`,
	} {
		t.Run(name, func(t *testing.T) { shell(t, t.TempDir(), chain+steps) })
	}
}
