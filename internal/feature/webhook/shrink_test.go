package webhook

import (
	"net/http"
	"strings"
	"testing"
)

const (
	photo     = "AAECAwQF"
	withPhoto = "Subject: look\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nwobbles\r\n--b\r\n" +
		"Content-Type: image/png; name=a.png\r\nContent-Transfer-Encoding: base64\r\n\r\n" + photo + "\r\n--b--\r\n"
	withoutPhoto = `wobbles "truncated":true "content_type":"image/png"}`
)

func TestEventThatIsTooLargeHoldsUpNothing(t *testing.T) {
	f := newFixture(t)
	f.receive(f.ann, withPhoto, false)
	f.order(1)
	f.statuses <- http.StatusRequestEntityTooLarge
	f.statuses <- http.StatusRequestEntityTooLarge
	f.expect(photo, withoutPhoto, `look "message":null "truncated":true`, `"id":1`)
	f.order(2)
	f.statuses <- http.StatusRequestEntityTooLarge
	f.expect(`"id":2`, `"op":"unknown"`)
	if log, err := f.Webhooks.Log(t.Context(), f.hook().Key); err != nil || !strings.Contains(log[0].Detail, "413") {
		t.Errorf("the log is %+v, %v", log, err)
	}
}

func TestAttachmentsCanBeLeftOut(t *testing.T) {
	f := newFixture(t)
	for _, want := range []string{withoutPhoto, photo} {
		f.Must(f.service.Change(t.Context(), Change{Key: f.hook().Key, NoAttachments: new(want != photo)}))
		f.resume() // which keeps the setting
		f.receive(f.ann, withPhoto, false)
		f.expect(want)
	}
}
