// Package notify sends push notifications to the devices on which an account has enabled them.
//
// Any part of any node may call [Notifier.Notify]; the leader calls it for new mail. Delivery is
// best effort: pending notifications are kept in memory, so anything that must arrive is also sent
// as mail. Push services are reached through package egress, because browsers supply their URLs.
package notify
