package sqlfunc

import "slices"

// Notice is a message of RAISE for the client.
type Notice struct {
	Severity string `cbor:"1,keyasint"`
	State    string `cbor:"2,keyasint"`
	Message  string `cbor:"3,keyasint"`
	Detail   string `cbor:"4,keyasint,omitempty"`
	Hint     string `cbor:"5,keyasint,omitempty"`
}

// maxNotices limits the bytes of one statement's notices, which are kept until it ends.
const maxNotices = 1 << 20

// Notify adds a notice. Beyond the limit, a warning stands for all further ones.
func (r *Report) Notify(n Notice) {
	if r.noticeBytes > maxNotices {
		return
	}
	if r.noticeBytes += 100 + len(n.Message) + len(n.Detail) + len(n.Hint); r.noticeBytes > maxNotices {
		n = Notice{Severity: "WARNING", State: "01000",
			Message: "further notices of this statement are omitted, because they exceed 1 MiB"}
	}
	r.Notices = append(r.Notices, n)
}

// Mark returns a function that undoes the later effects that a rollback undoes in PostgreSQL.
func (r *Report) Mark() (restore func()) {
	settings := slices.Clone(r.Settings)
	return func() { r.Settings = settings }
}
