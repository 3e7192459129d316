package view

import "time"

// Job sums up what a lock remembers about the runs under it.
type Job struct {
	Name string `json:"name"` // of the lock
	// Schedule describes the periods of the latest run, such as "24h", "day at 03:00 in
	// Europe/Berlin" or "0 3 * * 1-5 in UTC". It is empty if the job has none.
	Schedule string   `json:"schedule,omitempty"`
	Success  *Run     `json:"success,omitempty"` // the latest one
	Failure  *Failure `json:"failure,omitempty"` // the latest one
	Running  *Run     `json:"running,omitempty"` // Its Took is the time so far.
	Failing  bool     `json:"failing"`           // No run has succeeded since Failure.
	// Due is when the first period without a success ends, or one period later while the run
	// for it goes on. With Cron, it is Grace after the first scheduled time without a success, or
	// after the next one while a run goes on. It is zero without a Schedule.
	Due     time.Time `json:"due,omitzero"`
	Overdue bool      `json:"overdue"` // Due has passed.
	// Runs is how many successful runs the lock lists, and Forgotten how many more there were,
	// at least.
	Runs      int    `json:"runs"`
	Forgotten uint64 `json:"forgotten"`

	Cron  bool          `json:"cron,omitempty"`  // Schedule is a cron expression.
	Grace time.Duration `json:"grace,omitempty"` // with Cron, in nanoseconds
	// Next is the next scheduled time, or when the next period begins.
	Next time.Time `json:"next,omitzero"`
	// Missed counts the periods or scheduled times that have passed without a success, since the
	// oldest listed run. It stops at MaxMissed. LastMissed is when the latest of them began.
	Missed     int       `json:"missed"`
	LastMissed time.Time `json:"last_missed,omitzero"`
	// Warning says why Due and Overdue may be wrong, such as a run that is dated in the future.
	Warning string `json:"warning,omitempty"`
}

// MaxMissed is the highest value of Job.Missed.
const MaxMissed = 1000

// Failure describes a run that has failed, was told to stop, or has left no result.
type Failure struct {
	Run
	ExitCode int       `json:"exit_code,omitempty"` // 0 if it has none
	Error    string    `json:"error"`
	Count    int       `json:"count"` // how many runs in a row have failed, with this one
	Since    time.Time `json:"since"` // when the first of these began
}
