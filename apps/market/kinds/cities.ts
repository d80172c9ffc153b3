/** The cities that the market serves. The pages import this file too. */
export const CITIES = ["Amsterdam", "Berlin", "Lisbon", "Paris", "Vienna"] as const;
