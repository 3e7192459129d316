package view

import "time"

// Job sums up what a lock remembers about the runs under it.
type Job struct {
	Name string `json:"name"` // of the lock
	// Schedule describes the periods of the latest run, such as "24h" or "day at 03:00 in
	// Europe/Berlin". It is empty if the key of that run is no period.
	Schedule string   `json:"schedule,omitempty"`
	Success  *Run     `json:"success,omitempty"` // the latest one
	Failure  *Failure `json:"failure,omitempty"` // the latest one
	Running  *Run     `json:"running,omitempty"` // Its Took is the time so far.
	Failing  bool     `json:"failing"`           // No run has succeeded since Failure.
	// Due is when the first period without a success ends, or one period later while the run
	// for it goes on. It is zero without a Schedule.
	Due     time.Time `json:"due,omitzero"`
	Overdue bool      `json:"overdue"` // Due has passed.
	// Runs is how many successful runs the lock lists, and Forgotten how many more there were,
	// at least.
	Runs      int    `json:"runs"`
	Forgotten uint64 `json:"forgotten"`
}

// Failure describes a run that has failed, was told to stop, or has left no result.
type Failure struct {
	Run
	ExitCode int       `json:"exit_code,omitempty"` // 0 if it has none
	Error    string    `json:"error"`
	Count    int       `json:"count"` // how many runs in a row have failed, with this one
	Since    time.Time `json:"since"` // when the first of these began
}
