package directory

import (
	"context"
	"fmt"
	"net/netip"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// MaxDevices limits the networks that may send without logging in.
const MaxDevices = 1000

// Device is an address or network, such as a printer's, that may send without logging in.
type Device struct {
	Network netip.Prefix `json:"network"`
	Account string       `json:"account"` // the account whose identity and limits apply
}

type setDevice struct {
	Network string `cbor:"1,keyasint"`
	Account string `cbor:"2,keyasint,omitempty"` // empty removes the device
}

// SetDevice lets a network send as an account without logging in. A public network must be a single
// address.
func (s *Store) SetDevice(ctx context.Context, d Device) error {
	network := unmapped(d.Network).Masked()
	op := "let " + d.Network.String() + " send"
	if !network.IsValid() {
		return engine.Fail(op, engine.KindInvalid,
			"name an address, or a private network such as 192.168.1.0/24")
	}
	if !network.IsSingleIP() && !private(network) {
		return engine.Fail(op, engine.KindInvalid,
			"a public network is not allowed; add each device's address separately")
	}
	return DecideFor(ctx, s.engine, kindSetDevice, d.Account,
		func(a string) any { return setDevice{network.String(), a} })
}

// RemoveDevice requires a network to log in again before sending.
func (s *Store) RemoveDevice(ctx context.Context, network netip.Prefix) error {
	return s.engine.Decide(ctx, kindSetDevice,
		setDevice{Network: unmapped(network).Masked().String()})
}

// unmapped converts an IPv4-mapped IPv6 prefix to IPv4 and returns other prefixes unchanged.
func unmapped(p netip.Prefix) netip.Prefix {
	if p.Addr().Is4In6() && p.Bits() >= 96 {
		return netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
	}
	return p
}

// privateNetworks lists the networks that are not routed on the internet (RFC 1918, 4193, 3927,
// 4291, 1122).
var privateNetworks = [...]netip.Prefix{
	netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("172.16.0.0/12"),
	netip.MustParsePrefix("192.168.0.0/16"), netip.MustParsePrefix("fc00::/7"),
	netip.MustParsePrefix("169.254.0.0/16"), netip.MustParsePrefix("fe80::/10"),
	netip.MustParsePrefix("127.0.0.0/8"),
}

func private(network netip.Prefix) bool {
	for _, p := range privateNetworks {
		if p.Bits() <= network.Bits() && p.Contains(network.Addr()) {
			return true
		}
	}
	return false
}

// Devices lists the devices, ordered by network.
func (s *Store) Devices(ctx context.Context) ([]Device, error) {
	found := []Device{}
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows(`SELECT d.network, a.address FROM device d
			JOIN account a ON a.id = d.account_id ORDER BY d.network`, func(st *sqlite.Stmt) bool {
			if network, err := netip.ParsePrefix(st.ColumnText(0)); err == nil {
				found = append(found, Device{network, st.ColumnText(1)})
			}
			return true
		})
	})
	return found, engine.ReadError("list devices", err)
}

// DeviceAccount returns the account of the most specific device network that contains remote. It
// fails with KindNotFound if there is none or the account is disabled.
func (s *Store) DeviceAccount(ctx context.Context, remote netip.Addr) (Account, error) {
	remote = remote.Unmap().WithZone("")
	var id int64
	bits, disabled := -1, false
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows(`SELECT d.network, d.account_id, a.disabled FROM device d
			JOIN account a ON a.id = d.account_id`, func(st *sqlite.Stmt) bool {
			if network, err := netip.ParsePrefix(st.ColumnText(0)); err == nil &&
				network.Contains(remote) && network.Bits() > bits {
				id, bits, disabled = st.ColumnInt64(1), network.Bits(), st.ColumnBool(2)
			}
			return true
		})
	})
	if err == nil && (bits < 0 || disabled) {
		err = engine.Fail("find device", engine.KindNotFound, "see 'trivet device list'")
	}
	if err != nil {
		return Account{}, engine.ReadError("find device", err)
	}
	return s.Account(ctx, id)
}

func applySetDevice(t *engine.Tx, b setDevice) (any, error) {
	op := "let " + b.Network + " send"
	Revoke(t, AllAccounts) // the network may have sent as another account
	if b.Account == "" {
		n, err := t.DB.Exec("DELETE FROM device WHERE network = ?", b.Network)
		if err == nil && n == 0 {
			err = engine.Fail(op, engine.KindNotFound, "see 'trivet device list'")
		}
		return nil, err
	}
	id, err := AccountID(t, op, b.Account)
	if err != nil {
		return nil, err
	}
	service, err := t.DB.Row("SELECT 1 FROM account WHERE id = ? AND service = 1", nil, id)
	if err == nil && service {
		err = engine.Fail(op, engine.KindInvalid, "a service account cannot send mail")
	}
	if err != nil {
		return nil, err
	}
	many, err := t.DB.Row("SELECT 1 FROM device WHERE network <> ? LIMIT 1 OFFSET ?", nil,
		b.Network, MaxDevices-1)
	if err == nil && many {
		err = engine.Fail(op, engine.KindTooLarge,
			fmt.Sprintf("at most %d device networks are allowed", MaxDevices))
	}
	if err != nil {
		return nil, err
	}
	_, err = t.DB.Exec("INSERT OR REPLACE INTO device (network, account_id) VALUES (?, ?)",
		b.Network, id)
	return nil, err
}
