package mail

import "testing"

func TestWatchSeesSharedMail(t *testing.T) {
	f := newFixture(t)
	f.share(MayRead, "INBOX")
	changed := f.bob.Watch(f.ctx)
	f.put(f.ann, "INBOX", "a", "")
	<-changed
}
