package view

// Pruned says what has become of the notes or job records that were to be removed.
type Pruned struct {
	Removed int `json:"removed"` // in a dry run, how many match
	Busy    int `json:"busy"`    // how many stay, because others held their locks for too long
}
