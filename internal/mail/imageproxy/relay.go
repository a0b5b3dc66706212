package imageproxy

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// Limits of one image.
const (
	maxBytes     = 20 << 20
	fetchTimeout = 30 * time.Second
)

// relay streams the image at target to w. No header field passes in either direction. If it returns
// an error, it has written nothing.
func (p *Proxy) relay(ctx context.Context, w http.ResponseWriter, target string) error {
	response, err := p.get(ctx, target)
	if err != nil {
		// The details would tell users which private names exist.
		return errors.New("its server is unreachable or not public")
	}
	defer response.Body.Close()
	body := bufio.NewReader(http.MaxBytesReader(nil, response.Body, maxBytes))
	start, _ := body.Peek(512) // a read error recurs in the copy
	mediaType := imageType(start, response.Header.Get("Content-Type"))
	switch {
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("its server answered with status %d", response.StatusCode)
	case response.ContentLength > maxBytes:
		return fmt.Errorf("it is larger than %d MiB", maxBytes>>20)
	case mediaType == "":
		return errors.New("the response is not an image")
	}
	setHeader(w.Header(), mediaType)
	if _, err := io.Copy(w, body); err != nil {
		panic(http.ErrAbortHandler) // so that the browser does not cache a part of the image
	}
	return nil
}

func (p *Proxy) get(ctx context.Context, target string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "image/*,*/*;q=0.5")
	request.Header.Set("User-Agent", "Mozilla/5.0 (compatible; Trivet image proxy)")
	return p.client.Do(request)
}

// imageType returns the media type of an image, or "" for other content. The content decides where
// Go can detect the format, because object stores often declare none.
func imageType(start []byte, declared string) string {
	if detected := http.DetectContentType(start); strings.HasPrefix(detected, "image/") {
		return detected
	}
	for _, mediaType := range []string{"image/svg+xml", "image/avif"} {
		if strings.HasPrefix(strings.ToLower(declared), mediaType) {
			return mediaType
		}
	}
	return ""
}

// setHeader lets a frame without an origin show the image, and keeps SVG from opening as a page.
func setHeader(h http.Header, mediaType string) {
	h.Set("Content-Type", mediaType)
	h.Set("Content-Disposition", "attachment")
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; sandbox")
	h.Set("Cross-Origin-Resource-Policy", "cross-origin")
	h.Set("Cache-Control", fmt.Sprintf("private, max-age=%d", period/time.Second))
}
