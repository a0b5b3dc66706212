package main

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestDockerfileRunsLikeTheImage(t *testing.T) {
	text, err := os.ReadFile("../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}

	c := runConfig
	check := c.Healthcheck
	want := fmt.Sprintf("\n\nVOLUME %s\nUSER %s\nENV %s\nHEALTHCHECK --interval=%v --start-period=%v CMD %s\nENTRYPOINT %s\nCMD %s\n",
		encode(slices.Sorted(maps.Keys(c.Volumes))), c.User, strings.Join(c.Env, " "),
		check.Interval, check.StartPeriod, encode(check.Test[1:]), encode(c.Entrypoint), encode(c.Cmd))
	if !strings.HasSuffix(string(text), want) {
		t.Errorf("the Dockerfile is\n%s\nwant it to end with%s", text, want)
	}
}

func TestImageHasDockersManifest(t *testing.T) {
	needPrograms(t, "skopeo")
	r := smallRelease(t)
	if err := r.writeImage(); err != nil {
		t.Fatal(err)
	}

	shell(t, r.out, `for image in latest=amd64 arm64=arm64; do
		test $(skopeo inspect -f '{{.Architecture}}' docker-archive:trivet-1.2.3.oci.tar:localhost/trivet:${image%=*}) = ${image#*=}
	done`)
}
