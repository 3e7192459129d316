"""What holds in every state that the model can reach."""
