package conch_test

import (
	"context"
	"fmt"
	"log"
)

// A job that is interrupted goes on where the last holder has stopped.
func ExampleHold_SetNote() {
	peer, leave := joinLocal()
	defer leave()
	ctx := context.Background()
	for range 2 {
		hold, err := peer.Mutex("import").Lock(ctx)
		if err != nil {
			log.Fatal(err)
		}
		done, err := hold.Note(ctx) // what an earlier holder has left; nil if there is nothing
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("done before: %q\n", done)
		if err := hold.SetNote(ctx, []byte("row 17")); err != nil {
			log.Fatal(err)
		}
		hold.Unlock()
	}
	// Output:
	// done before: ""
	// done before: "row 17"
}
