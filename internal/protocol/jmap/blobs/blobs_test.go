package blobs_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/internal/protocol/jmap/mailtest"
	"trivet/internal/protocol/jmap/upload"
)

func TestTranscripts(t *testing.T) {
	jmaptest.Transcripts(t, func(t *testing.T) (*jmaptest.Fixture, jmaptest.Commands) {
		f := mailtest.New(t)
		return f.Fixture, f.Commands()
	})
}

// 8620 6.1, 6.2
func TestUploadAndDownload(t *testing.T) {
	f, data := mailtest.New(t), strings.Repeat("<\x00\xff\n\r", 60_000)
	f.Ann.Do(http.StatusCreated, "POST", "/jmap/upload/{{ann}}", data, "Content-Type: text/html").
		Want(`{"accountId": "{{ann}}", "blobId": "{{b}}", "type": "text/html", "size": 300000}`)
	const path = "/jmap/download/{{ann}}/{{b}}/%C3%A4%2F%0A.svg?type=image/svg+xml"
	r := f.Ann.Do(http.StatusOK, "GET", path, "")
	for name, want := range map[string]string{"Content-Type": "image/svg+xml", "X-Content-Type-Options": "nosniff",
		"Content-Disposition": "attachment; filename*=utf-8''%C3%A4%2F%0A.svg", "Content-Security-Policy": "sandbox"} {
		if !strings.Contains(r.Header.Get(name), want) {
			t.Errorf("%s: %s", name, r.Header.Get(name))
		}
	}
	if part := f.Ann.Do(http.StatusPartialContent, "GET", path, "", "Range: bytes=200001-"); r.Body != data ||
		part.Body != data[200001:] {
		t.Error("the bytes differ")
	}
	f.Bob.Do(http.StatusNotFound, "GET", path, "").Want(`{"status": 404}`)
	f.Bob.Do(http.StatusNotFound, "POST", "/jmap/upload/{{ann}}", "x")
}

// 8621 9.5
func TestShareCoversOnlyItsMailbox(t *testing.T) {
	f := mailtest.New(t)
	f.Play("message m Subject: shared||\nshare lr", f.Commands())
	private := email.BlobID(f.MustDeliver([]byte("Subject: private\r\n\r\n"), f.Ann.Account).MessageID)
	f.Ann.Do(http.StatusOK, "GET", "/jmap/download/{{ann}}/"+private+"/x", "")
	f.Bob.Do(http.StatusNotFound, "GET", "/jmap/download/{{ann}}/"+private+"/x", "")
	f.Bob.Do(http.StatusOK, "GET", "/jmap/download/{{ann}}/{{mBlob}}/x", "")
}

// 8620 6: the oldest uploads of the same user make room.
func TestQuotaDisplacesOldestUploads(t *testing.T) {
	f := mailtest.New(t)
	f.Play("as bob\nupload a 1\nas ann\nupload a 1\nupload b 2", f.Commands())
	f.Exec("UPDATE upload SET size = ?", upload.MaxBytes/2)
	f.Play("upload c 3\nas bob\ndownload {{a}} 1", f.Commands())
	f.Ann.Call(`Blob/get {"accountId": "{{ann}}", "ids": ["{{a}}", "{{b}}", "{{c}}"]}`).Want(`{"notFound": ["{{a}}"]}`)
}

// 8620 2, 3.6.1; 9404 3.1
func TestLimits(t *testing.T) {
	f := mailtest.New(t)
	f.Ann.Session().Want(`{"accounts": {"{{ann}}": {"accountCapabilities": {"urn:ietf:params:jmap:blob":
		{"maxSizeBlobSet": "*", "maxDataSources": 100, "supportedTypeNames": "*", "supportedDigestAlgorithms": "*"}}}}}`)
	sources := strings.Repeat(`{"data:asText": "a"},`, 99) + `{"data:asText": "a"}`
	f.Ann.Call(`Blob/upload {"accountId": "{{ann}}", "create": {"a": {"data": [` + sources + `]},
		"b": {"data": [{},` + sources + `]}}}`).
		Want(`{"created": {"a": {"size": 100}}, "notCreated": {"b": {"type": "tooLarge"}}}`)

	begin := func(size, status int, limit string) {
		conn, err := net.Dial("tcp", strings.TrimPrefix(f.URL, "http://"))
		f.Must(err)
		t.Cleanup(func() { conn.Close() })
		fmt.Fprintf(conn, "POST /jmap/upload/%s HTTP/1.1\r\nHost: x\r\nAuthorization: %s\r\n"+
			"Expect: 100-continue\r\nContent-Length: %d\r\n\r\n", f.Vars["ann"], f.Ann.Authorization, size)
		r, err := http.ReadResponse(bufio.NewReader(conn), nil)
		f.Must(err)
		if body, _ := io.ReadAll(r.Body); r.StatusCode != status || !strings.Contains(string(body), limit) {
			t.Errorf("%s %s, want %d %s", r.Status, body, status, limit)
		}
	}
	begin(jmap.MaxSizeUpload+1, http.StatusRequestEntityTooLarge, "maxSizeUpload")
	for range jmap.MaxConcurrentUpload {
		begin(1, http.StatusContinue, "")
	}
	begin(1, http.StatusTooManyRequests, "maxConcurrentUpload")
	f.Bob.Do(http.StatusCreated, "POST", "/jmap/upload/{{bob}}", "")
}
