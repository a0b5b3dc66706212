package migrate

import (
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestOneBatchIsReadAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var opened, staged atomic.Int32
		messages := make([]Message, 5)
		for i := range messages {
			messages[i] = Message{Size: batchBytes, Open: func() (io.ReadCloser, error) {
				opened.Add(1)
				return io.NopCloser(strings.NewReader("x")), nil
			}}
		}
		full, batches := errors.New("full"), int32(0)
		commit := func() error {
			synctest.Wait()
			if batches++; opened.Load() != batches+1 || staged.Load() != batches+1 {
				t.Errorf("%d were read and %d staged while batch %d is stored", opened.Load(),
					staged.Load(), batches)
			}
			if batches == 3 {
				return full
			}
			return nil
		}
		err := readAhead(t.Context(), Mbox{}, nil, messages, func([]loaded) (func() error, error) {
			staged.Add(1)
			return commit, nil
		})
		if !errors.Is(err, full) || batches != 3 {
			t.Errorf("%v after %d batches", err, batches)
		}
	})
}
