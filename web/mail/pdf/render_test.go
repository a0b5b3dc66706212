package pdf

import (
	"bytes"
	"image/jpeg"
	"os"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
)

func TestRender(t *testing.T) {
	need.FullRun(t)
	file, err := os.ReadFile("testdata/invoice.pdf")
	if err != nil {
		t.Fatal(err)
	}
	r := NewRenderer()
	defer r.release()

	endless := strings.Replace(string(file), "re f", strings.Repeat("re f 0 0 600 900 ", 1e5), 1)
	r.limit = 300 * time.Millisecond
	if _, err := r.Render(t.Context(), strings.NewReader(endless), 1); err == nil {
		t.Error("a page of 100,000 layers is drawn in time")
	}
	r.limit = time.Hour
	if _, err := r.Render(t.Context(), strings.NewReader("%PDF-1.4 no more"), 1); err == nil {
		t.Error("a damaged file is drawn")
	}

	page, err := r.Render(t.Context(), bytes.NewReader(file), 1)
	if err != nil || page.Pages != 2 || page.Text != "Invoice 77" {
		t.Fatalf("%d pages, %q, %v", page.Pages, page.Text, err)
	}
	picture, err := jpeg.Decode(bytes.NewReader(page.JPEG))
	if err != nil {
		t.Fatal(err)
	}
	if paper, _, _, _ := picture.At(9, 9).RGBA(); paper < 0xf000 ||
		picture.At(9, maxSide-9) == picture.At(9, 9) {
		t.Errorf("paper %v, bar %v", picture.At(9, 9), picture.At(9, maxSide-9))
	}
}
