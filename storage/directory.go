package storage

import "trivet/storage/directory"

// Types of package [directory], which documents them.
type (
	Domain         = directory.Domain
	Account        = directory.Account
	Alias          = directory.Alias
	ListSelection  = directory.Selection
	ListTotals     = directory.Totals
	Verifier       = directory.Verifier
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
	FactorKind     = directory.FactorKind
	Factor         = directory.Factor
	SecondFactor   = directory.SecondFactor
	PendingPurpose = directory.PendingPurpose
	Pending        = directory.Pending
	FactorUse      = directory.FactorUse
	Secondary      = directory.Secondary
	WebSession     = directory.WebSession
)

// Constants of package [directory], which documents them.
const (
	MaxLocalPart = directory.MaxLocalPart
	MaxDomain    = directory.MaxDomain
	MaxAddress   = directory.MaxAddress

	MaxDevices = directory.MaxDevices

	MaxAliasTargets  = directory.MaxAliasTargets
	MaxAliasDepth    = directory.MaxAliasDepth
	MaxAliasAccounts = directory.MaxAliasAccounts

	MaxDKIMKeys = directory.MaxDKIMKeys

	DKIMNext    = directory.DKIMNext
	DKIMActive  = directory.DKIMActive
	DKIMRetired = directory.DKIMRetired

	MaxGroupMembers = directory.MaxGroupMembers
	MaxGroupSenders = directory.MaxGroupSenders
	MaxGroupName    = directory.MaxGroupName

	SendersAnyone  = directory.SendersAnyone
	SendersDomain  = directory.SendersDomain
	SendersMembers = directory.SendersMembers
	SendersListed  = directory.SendersListed

	GroupLinkLevel = directory.GroupLinkLevel

	MaxAppPasswords    = directory.MaxAppPasswords
	MaxAppPasswordName = directory.MaxAppPasswordName

	MaxForwards          = directory.MaxForwards
	MaxVacationSubject   = directory.MaxVacationSubject
	MaxVacationText      = directory.MaxVacationText
	MinVacationEvery     = directory.MinVacationEvery
	DefaultVacationEvery = directory.DefaultVacationEvery

	DefaultDelimiter = directory.DefaultDelimiter

	MaxFactors        = directory.MaxFactors
	MaxFactorName     = directory.MaxFactorName
	MaxFactorSecret   = directory.MaxFactorSecret
	MaxRecoveryCodes  = directory.MaxRecoveryCodes
	MaxWebPending     = directory.MaxWebPending
	MaxWebPendingData = directory.MaxWebPendingData

	FactorTOTP    = directory.FactorTOTP
	FactorPasskey = directory.FactorPasskey

	PendingLogin   = directory.PendingLogin
	PendingTOTP    = directory.PendingTOTP
	PendingPasskey = directory.PendingPasskey
	PendingSetup   = directory.PendingSetup

	MaxSecondaries = directory.MaxSecondaries

	MaxWebSessions = directory.MaxWebSessions
	MaxWebClient   = directory.MaxWebClient
)

// CanonicalDomain is [directory.CanonicalDomain].
func CanonicalDomain(name string) (string, error) { return directory.CanonicalDomain(name) }

// CanonicalAddress is [directory.CanonicalAddress].
func CanonicalAddress(address string) (local, domain string, err error) {
	return directory.CanonicalAddress(address)
}

// WrittenAddress is [directory.WrittenAddress].
func WrittenAddress(written string) (string, error) { return directory.WrittenAddress(written) }

// CanonicalRecipient is [directory.CanonicalRecipient].
func CanonicalRecipient(address string) (string, error) {
	return directory.CanonicalRecipient(address)
}

// WrittenRecipient is [directory.WrittenRecipient].
func WrittenRecipient(written string) (string, error) { return directory.WrittenRecipient(written) }
