package queue

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// Unsubscribe sends a one-click unsubscribe request (RFC 8058) to a public HTTPS URL. The request
// reveals nothing beyond the URL.
func (q *Queue) Unsubscribe(ctx context.Context, address string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, strings.NewReader("List-Unsubscribe=One-Click"))
	if err != nil {
		return err
	}
	if request.URL.Scheme != "https" {
		return errors.New("the unsubscribe URL does not use https")
	}

	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	response, err := q.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if response.StatusCode/100 != 2 {
		return fmt.Errorf("%s: %s", request.URL.Host, response.Status)
	}
	return nil
}
