package web

import (
	"encoding/json"
	"fmt"
	"image/png"
	"strings"
	"testing"
)

func TestManifest(t *testing.T) {
	ts := newTestShell(t)
	var manifest struct {
		Icons []struct{ Src, Sizes string }
		Share struct{ Action string } `json:"share_target"`
	}

	_, body := ts.do("GET", "/manifest.webmanifest", nil)
	err := json.Unmarshal([]byte(body), &manifest)
	if err != nil || len(manifest.Icons) != 2 || manifest.Share.Action != "/mail/share" {
		t.Fatalf("%v: %s, want two icons and the share target /mail/share", err, body)
	}

	for _, icon := range manifest.Icons {
		_, body := ts.do("GET", icon.Src, nil)
		got, err := png.DecodeConfig(strings.NewReader(body))
		if err != nil || fmt.Sprint(got.Width, "x", got.Height) != icon.Sizes {
			t.Errorf("%+v is %d wide: %v, want the size %s", icon, got.Width, err, icon.Sizes)
		}
	}
}
