package manage

import "trivet/storage"

// BanChange is the request of `ban add`.
type BanChange struct {
	storage.Ban
	Force bool `json:"force,omitempty"`
}
