"""What timings and profiles say: changes of speed, growth with size, and where time and memory go."""
