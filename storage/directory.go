package storage

import "trivet/storage/directory"

// Types re-exported from package [directory], where they are documented.
type (
	Domain         = directory.Domain
	Account        = directory.Account
	Alias          = directory.Alias
	ListSelection  = directory.Selection
	ListTotals     = directory.Totals
	Verifier       = directory.Verifier
	CRAMHolder     = directory.CRAMHolder
	Credentials    = directory.Credentials
	Device         = directory.Device
	NewAccount     = directory.NewAccount
	DKIMState      = directory.DKIMState
	DKIMKey        = directory.DKIMKey
	GroupSenders   = directory.GroupSenders
	Group          = directory.Group
	AppPassword    = directory.AppPassword
	Forward        = directory.Forward
	Vacation       = directory.Vacation
	VacationAnswer = directory.VacationAnswer
	Recipient      = directory.Recipient
	Factor         = directory.Factor
	SecondFactor   = directory.SecondFactor
	PendingPurpose = directory.PendingPurpose
	Pending        = directory.Pending
	FactorUse      = directory.FactorUse
	Secondary      = directory.Secondary
	WebSession     = directory.WebSession
)

// Constants re-exported from package [directory], where they are documented.
const (
	MaxDKIMKeys = directory.MaxDKIMKeys

	DKIMNext    = directory.DKIMNext
	DKIMActive  = directory.DKIMActive
	DKIMRetired = directory.DKIMRetired

	SendersAnyone  = directory.SendersAnyone
	SendersDomain  = directory.SendersDomain
	SendersMembers = directory.SendersMembers
	SendersListed  = directory.SendersListed

	MaxVacationText      = directory.MaxVacationText
	DefaultVacationEvery = directory.DefaultVacationEvery

	DefaultDelimiter = directory.DefaultDelimiter

	MaxRecoveryCodes = directory.MaxRecoveryCodes

	FactorTOTP    = directory.FactorTOTP
	FactorPasskey = directory.FactorPasskey

	PendingLogin    = directory.PendingLogin
	PendingTOTP     = directory.PendingTOTP
	PendingPasskey  = directory.PendingPasskey
	PendingSetup    = directory.PendingSetup
	MaxAliasTargets = directory.MaxAliasTargets
	MaxForwards     = directory.MaxForwards
)

// CanonicalDomain calls [directory.CanonicalDomain].
func CanonicalDomain(name string) (string, error) { return directory.CanonicalDomain(name) }

// CanonicalAddress calls [directory.CanonicalAddress].
func CanonicalAddress(address string) (local, domain string, err error) {
	return directory.CanonicalAddress(address)
}

// WrittenAddress calls [directory.WrittenAddress].
func WrittenAddress(written string) (string, error) { return directory.WrittenAddress(written) }
