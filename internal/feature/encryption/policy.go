package encryption

// SettingPolicy names the replicated setting that holds the [Policy].
const SettingPolicy = "encryption.policy"

// Policy says what a cluster requires to be encrypted.
type Policy struct {
	Nodes   bool `json:"nodes"`
	Backups bool `json:"backups"`
}
