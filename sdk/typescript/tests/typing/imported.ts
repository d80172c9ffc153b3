/** Types that kinds.ts imports. */
export interface Address {
  /** The name of the city. */
  city: string;
  zip?: string;
}

export interface Tree {
  value: number;
  children: Tree[];
}

export type Json = string | number | boolean | null | Json[] | { [key: string]: Json };
export type Branded<T, Name> = T & { readonly __brand: Name };
