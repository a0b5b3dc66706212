package storage_test

import (
	"testing"

	"trivet/storage/directory"
	"trivet/storage/mailbox"
	"trivet/storage/message"
)

// Earlier releases stored these forms. Since Unicode 16, U+A7CB is the capital of U+0264, U+105D2 and a dot compose,
// and U+1CCD6 decomposes to A.
func TestStoredFormsKeepUnicode15(t *testing.T) {
	t.Parallel()
	const text = "E\u0301\ua7cb\U000105d2\u0307\U0001ccd6"
	const later = "\ua7cb\U000105d2\u0307\U0001ccd6"

	if got, err := directory.Canonical(text + "@example.org"); got != "é"+later+"@example.org" {
		t.Errorf("the address is %+q (%v), want only its first letter changed", got, err)
	}
	if got, err := mailbox.CanonicalMailbox(text); got != "É"+later {
		t.Errorf("the folder is %+q (%v), want only its first letter changed", got, err)
	}
	if got := message.Fold(text); got != "e\u0301"+later {
		t.Errorf("the search index has %+q, want only the first letter changed", got)
	}
}
